apiVersion: v1
kind: Service
metadata:
  name: {{ include "coordination.name" . }}-headless
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "coordination.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # A member is ready only in a quorum, and it needs the others' DNS names to form one.
  publishNotReadyAddresses: true
  selector:
    {{- include "coordination.selector" . | nindent 4 }}
  ports:
    {{- range $name, $port := .Values.ports }}
    - name: {{ $name }}
      port: {{ $port }}
      targetPort: {{ $name }}
    {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "coordination.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "coordination.labels" . | nindent 4 }}
spec:
  selector:
    {{- include "coordination.selector" . | nindent 4 }}
  ports:
    - name: client
      port: {{ .Values.ports.client }}
      targetPort: client
