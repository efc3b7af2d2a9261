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

{{/*
A value that an earlier chart may not have had, as a string. The argument is a list of the root context, the dotted path and the default.
`helm upgrade --reuse-values` keeps the old chart's defaults instead of reading values.yaml, so any part of the path can be missing.
*/}}
{{- define "coordination.value" -}}
{{- $value := (first .).Values -}}
{{- range splitList "." (index . 1) }}{{ $value = index ($value | default dict) . }}{{ end -}}
{{- $value = ternary (last .) $value (kindIs "invalid" $value) -}}
{{- ternary $value (toJson $value) (kindIs "string" $value) -}}
{{- end -}}

{{/* The name of a TLS Secret, or nothing if that TLS is off. The argument is a list of the root context and "client" or "members". */}}
{{- define "coordination.tlsSecret" -}}
{{- $tls := index ((first .).Values.tls | default dict) (last .) | default dict -}}
{{- if $tls.enabled -}}
{{- required (printf "tls.%s.enabled needs tls.%s.existingSecret: a Secret with tls.crt, tls.key and ca.crt" (last .) (last .)) $tls.existingSecret -}}
{{- else if and $tls.existingSecret (ne (toString $tls.enabled) "false") -}}
{{- fail (printf "tls.%s.existingSecret has no effect unless tls.%s.enabled is true. Set it to true or false" (last .) (last .)) -}}
{{- end -}}
{{- end -}}

{{/* The volume source of the clients' trust bundle as YAML, or nothing. With a wrong key, the pod's events name the missing one. */}}
{{- define "coordination.trustBundle" -}}
{{- $bundle := ((.Values.tls).client).trustBundle | default dict -}}
{{- if or $bundle.existingSecret $bundle.existingConfigMap -}}
{{- if and $bundle.existingSecret $bundle.existingConfigMap }}{{ fail "tls.client.trustBundle takes either existingSecret or existingConfigMap" }}{{ end -}}
{{- if or (not .Values.tls.client.enabled) (eq (toString .Values.tls.client.clientAuth) "none") -}}
{{- fail "tls.client.trustBundle has no effect unless tls.client.enabled is true and tls.client.clientAuth is need or want" -}}
{{- end -}}
{{- $items := list (dict "key" ($bundle.key | default "ca.crt") "path" "ca.crt") -}}
{{- if $bundle.existingSecret -}}
{{- dict "secret" (dict "secretName" $bundle.existingSecret "items" $items) | toYaml -}}
{{- else -}}
{{- dict "configMap" (dict "name" $bundle.existingConfigMap "items" $items) | toYaml -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Not empty if the admin port accepts only HTTPS. A key in config overrides the chart's. */}}
{{- define "coordination.adminHttps" -}}
{{- $isOn := ((.Values.tls).admin).enabled -}}
{{- range $key, $value := .Values.config -}}
{{- if eq (trimPrefix "zookeeper." $key) "admin.forceHttps" }}{{ $isOn = has (toString $value | lower) (list "true" "yes") }}{{ end -}}
{{- end -}}
{{- if $isOn }}true{{ end -}}
{{- end -}}

{{/* The Secrets that a member mounts under /secrets, as YAML. */}}
{{- define "coordination.secrets" -}}
{{- with include "coordination.tlsSecret" (list . "client") }}
client-tls: {{ quote . }}
{{- end }}
{{- with include "coordination.tlsSecret" (list . "members") }}
member-tls: {{ quote . }}
{{- end }}
{{- with (.Values.sessionSecret).existingSecret }}
session: {{ quote . }}
{{- end }}
{{- end -}}

{{/* The labels of a pod apart from the chart's own, which select it. */}}
{{- define "coordination.podLabels" -}}
{{- range $key, $value := .Values.podLabels }}
{{- if hasKey (include "coordination.labels" $ | fromYaml) $key }}{{ fail (printf "podLabels must not set %s, which the chart sets" $key) }}{{ end }}
{{ quote $key }}: {{ ternary $value (toJson $value) (kindIs "string" $value) | quote }}
{{- end }}
{{- end -}}

{{- define "coordination.image" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion | toString) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end -}}

{{/* What the pods of members and of backups have in common. */}}
{{- define "coordination.podSettings" -}}
{{- $user := include "coordination.value" (list . "runAsUser" 1654) -}}
{{- $group := include "coordination.value" (list . "runAsGroup" 1654) -}}
automountServiceAccountToken: false
# The variables of a service named "zookeeper" or "coordination" would look like settings.
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  {{- if ne $user "auto" }}
  runAsUser: {{ $user }}
  {{- end }}
  {{- if ne $group "auto" }}
  runAsGroup: {{ $group }}
  fsGroup: {{ $group }}
  {{- end }}
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
{{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
{{- with index $.Values $key }}
{{ dict $key . | toYaml }}
{{- end }}
{{- end }}
{{- end -}}
