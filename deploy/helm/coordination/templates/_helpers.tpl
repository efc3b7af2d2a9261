{{/* Kubernetes appends a hash to a StatefulSet's name in a label, which leaves 52 characters. */}}
{{- define "coordination.name" -}}
{{- ternary .Release.Name (printf "%s-%s" .Release.Name .Chart.Name) (contains .Chart.Name .Release.Name) | trunc 52 | trimSuffix "-" -}}
{{- end -}}

{{- define "coordination.selector" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "coordination.labels" -}}
{{ include "coordination.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end -}}

{{/* The DNS name of a member. The argument is a list of the root context and the member's id. */}}
{{- define "coordination.host" -}}
{{- $root := first . -}}
{{- $name := include "coordination.name" $root -}}
{{ $name }}-{{ last . }}.{{ $name }}-headless.{{ $root.Release.Namespace }}.svc.{{ $root.Values.clusterDomain }}
{{- end -}}

{{/* The settings do not depend on the release's state, so a rollback and a tool that only renders are as safe as an upgrade. */}}
{{- define "coordination.config" -}}
dataDir=/data
clientPort={{ .Values.ports.client }}
tickTime=2000
initLimit=10
syncLimit=5
standaloneEnabled=false
quorumListenOnAllIPs=true
db.autocreate=false
coordination.membersInDataDir=true
coordination.bootstrapWhenAllEmpty={{ ne (toString .Values.bootstrap) "false" }}
coordination.retainHistoryInMinutes={{ int64 .Values.retainHistoryInMinutes }}
4lw.commands.whitelist=srvr,ruok,mntr,conf
admin.serverPort={{ .Values.ports.admin }}
coordination.adminUsers=super
admin.snapshot.enabled={{ not (empty .Values.superuser.existingSecret) }}
admin.restore.enabled=false
metricsProvider.httpPort={{ .Values.ports.metrics }}
{{- range $id := untilStep 1 (int (add1 .Values.replicas)) 1 }}
server.{{ $id }}={{ include "coordination.host" (list $ $id) }}:{{ $.Values.ports.quorum }}:{{ $.Values.ports.election }};{{ $.Values.ports.client }}
{{- end }}
{{- range $key, $value := .Values.config }}
{{- /* Helm reads every number in a values file as a float, and would print a large one with an exponent. */}}
{{ $key }}={{ ternary $value (toJson $value) (kindIs "string" $value) }}
{{- end }}
{{- end -}}
