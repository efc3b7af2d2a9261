apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "coordination.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "coordination.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "coordination.selector" . | nindent 6 }}
