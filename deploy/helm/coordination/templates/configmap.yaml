{{- include "coordination.checks" . -}}
{{- include "coordination.tlsChecks" . -}}
{{- include "coordination.tlsChoice" . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "coordination.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "coordination.labels" . | nindent 4 }}
data:
  zoo.cfg: |
    {{- include "coordination.config" . | nindent 4 }}
