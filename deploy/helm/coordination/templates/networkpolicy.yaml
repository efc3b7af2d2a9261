{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "coordination.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "coordination.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "coordination.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              {{- include "coordination.selector" . | nindent 14 }}
      ports:
        - port: {{ .Values.ports.quorum }}
        - port: {{ .Values.ports.election }}
    - ports:
        {{- range $name, $port := omit .Values.ports "quorum" "election" }}
        - port: {{ $port }}
        {{- end }}
{{- end }}
