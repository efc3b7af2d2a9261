{{/* The members' zoo.cfg. It does not depend on the release's state, so a rollback and a tool that only renders are as safe as an upgrade. */}}
{{- define "coordination.config" -}}
{{- $clientTls := include "coordination.tlsSecret" (list . "client") -}}
{{- $hasPlaintext := or (not $clientTls) ((.Values.tls).client).allowPlaintext -}}
dataDir=/data
{{ ternary "clientPort" "secureClientPort" (not (empty $hasPlaintext)) }}={{ .Values.ports.client }}
tickTime=2000
initLimit=10
syncLimit=5
standaloneEnabled=false
quorumListenOnAllIPs=true
db.autocreate=false
coordination.membersInDataDir=true
coordination.bootstrapWhenAllEmpty={{ include "coordination.value" (list . "bootstrap" (not (include "coordination.hasServed" .))) }}
coordination.retainHistoryInMinutes={{ int64 .Values.retainHistoryInMinutes }}
4lw.commands.whitelist=srvr,ruok,mntr,conf
admin.serverPort={{ .Values.ports.admin }}
coordination.adminUsers=super
admin.snapshot.enabled={{ not (empty (or .Values.superuser.existingSecret .Values.superuser.subject (.Values.backup).existingSecret)) }}
admin.restore.enabled=false
metricsProvider.httpPort={{ .Values.ports.metrics }}
{{- if $clientTls }}
{{- $clientAuth := include "coordination.value" (list . "tls.client.clientAuth" "need") }}
client.portUnification={{ not (empty $hasPlaintext) }}
client.certReload=true
ssl.clientAuth={{ $clientAuth }}
{{- $trusted := ternary "client-tls" "client-trust" (empty (include "coordination.trustBundle" .)) }}
{{- include "coordination.stores" (list "ssl" "client-tls" (.Values.tls).combinedPem (ternary "" $trusted (eq $clientAuth "none"))) }}
{{- end }}
{{- if include "coordination.tlsSecret" (list . "members") }}
{{- $mode := include "coordination.value" (list . "tls.members.mode" "require") }}
sslQuorum={{ ne $mode "accept" }}
portUnification={{ ne $mode "require" }}
sslQuorumReloadCertFiles=true
{{- include "coordination.stores" (list "ssl.quorum" "member-tls" (.Values.tls).combinedPem "member-tls") }}
{{- else }}
sslQuorum=false
{{- end }}
{{- if ((.Values.tls).admin).enabled }}
admin.forceHttps=true
admin.needClientAuth=true
coordination.adminProbesWithoutCertificate=true
{{- end }}
{{- with .Values.superuser.subject }}
X509AuthenticationProvider.superUser={{ . }}
coordination.superUserTrustStore=/secrets/member-tls/ca.crt
{{- end }}
{{- if (.Values.sessionSecret).existingSecret }}
coordination.ensembleSecretFile=/secrets/session/{{ include "coordination.value" (list . "sessionSecret.key" "secret") }}
{{- end }}
{{- if .Values.inheritAcls }}
{{- if not (or (.Values.sessionSecret).existingSecret (hasKey (default dict .Values.config) "coordination.ensembleSecretFile")) }}
{{- fail "inheritAcls needs sessionSecret.existingSecret. Without it, one application can take over the sessions of another" }}
{{- end }}
coordination.inheritAcls=true
{{- end }}
{{- if .Values.enforceQuota }}
enforceQuota=true
{{- end }}
{{- range $id := untilStep 1 (int (add1 .Values.replicas)) 1 }}
server.{{ $id }}={{ include "coordination.host" (list $ $id) }}:{{ $.Values.ports.quorum }}:{{ $.Values.ports.election }}
{{- if $hasPlaintext }};{{ $.Values.ports.client }}{{ end }}
{{- end }}
{{- range $key, $value := .Values.config }}
{{- /* Helm reads every number in a values file as a float, and would print a large one with an exponent. */}}
{{ $key }}={{ ternary $value (toJson $value) (kindIs "string" $value) }}
{{- end }}
{{- end -}}

{{/* The argument is a list of the keys' prefix, the key's folder under /secrets, tls.combinedPem, and the authorities' folder, if any. */}}
{{- define "coordination.stores" }}
{{- $prefix := first . }}
{{- $folder := printf "/secrets/%s" (index . 1) }}
{{ $prefix }}.keyStore.type=PEM
{{- if index . 2 }}
{{ $prefix }}.keyStore.location={{ $folder }}/tls-combined.pem
{{- else }}
{{ $prefix }}.keyStore.location={{ $folder }}/tls.crt
coordination.{{ $prefix }}.keyStore.keyPath={{ $folder }}/tls.key
{{- end }}
{{- if last . }}
{{ $prefix }}.trustStore.type=PEM
{{ $prefix }}.trustStore.location=/secrets/{{ last . }}/ca.crt
{{- end }}
{{- end -}}

{{/* Refuses the changes from which the members cannot protect themselves. */}}
{{- define "coordination.checks" -}}
{{- range $key, $value := .Values.config }}
{{- $name := trimPrefix "zookeeper." $key }}
{{- $isOff := has (toString $value | lower) (list "false" "no") }}
{{- if or (has $name (list "coordination.membersInDataDir" "coordination.bootstrapWhenAllEmpty" "dynamicConfigFile")) (and (eq $name "db.autocreate") (not $isOff)) }}
{{- fail (printf "Remove %s from config: it would turn off the protection against two leaders and lost writes. A new ensemble starts without it" $key) }}
{{- end }}
{{- end }}
{{- end -}}

{{/* Refuses the TLS values with which no member would start, or no administrator could connect. */}}
{{- define "coordination.tlsChecks" -}}
{{- $members := include "coordination.tlsSecret" (list . "members") }}
{{- if and ((.Values.tls).admin).enabled (not $members) }}
{{- fail "tls.admin.enabled needs tls.members.enabled, because the AdminServer uses the members' certificate" }}
{{- end }}
{{- if and .Values.superuser.subject (not (and $members (include "coordination.tlsSecret" (list . "client")))) }}
{{- fail "superuser.subject needs tls.client.enabled, and tls.members.enabled for the authority that issues its certificate" }}
{{- end }}
{{- if and .Values.superuser.subject (eq (toString ((.Values.tls).client).clientAuth) "none") }}
{{- fail "superuser.subject needs tls.client.clientAuth need or want. With none, no member asks for the superuser's certificate" }}
{{- end }}
{{- $wildcard := printf "*.%s" (include "coordination.host" (list . 1) | splitList "." | rest | join ".") }}
{{- if ne $wildcard ((.Values.tls).issuedFor | default $wildcard) }}
{{- fail (printf "The certificates are for %s (tls.issuedFor), but these pods are %s. Use the release name and the namespace that they were issued for" .Values.tls.issuedFor $wildcard) }}
{{- end }}
{{- end -}}

{{/*
Refuses to turn TLS off by default: in a new installation, and in an upgrade that has lost its values. An installation that runs without
TLS upgrades without a choice.
*/}}
{{- define "coordination.tlsChoice" -}}
{{- $unset := list }}
{{- range list "tls.client.enabled" "tls.members.enabled" }}
{{- if not (has (include "coordination.value" (list $ . "")) (list "true" "false")) }}{{ $unset = append $unset (printf "%s=false" .) }}{{ end }}
{{- end }}
{{- range $side, $folder := dict "client" "/secrets/client-tls/" "members" "/secrets/member-tls/" }}
{{- if has (printf "tls.%s.enabled=false" $side) $unset }}
{{- $running := lookup "v1" "ConfigMap" $.Release.Namespace (include "coordination.name" $) }}
{{- $isNew := $.Release.IsInstall }}
{{- /* An upgrade of a parent chart can add this one. The list is not empty if Helm can see the cluster. */}}
{{- if not (or $isNew $running) }}{{ $isNew = lookup "v1" "ConfigMap" $.Release.Namespace "" }}{{ end }}
{{- if $isNew }}
{{- fail (printf "Choose TLS or an open ensemble: tls.%s.enabled is not set. For TLS, use the values from `coordination init --helm-release %s --namespace %s`. To let every pod reach all data without TLS, add --set %s" $side $.Release.Name $.Release.Namespace (join "," $unset)) }}
{{- end }}
{{- if and (contains $folder (dig "data" "zoo.cfg" "" $running)) (not (contains $folder (include "coordination.config" $))) }}
{{- fail (printf "The running ensemble uses TLS, but tls.%s.enabled is not set. Add --reuse-values or your values file. To turn TLS off, set it to false" $side) }}
{{- end }}
{{- end }}
{{- end }}
{{- end -}}

{{/* Not empty if Helm sees that the ensemble serves, or saw that in an earlier upgrade. A tool that only renders sees neither. */}}
{{- define "coordination.hasServed" -}}
{{- $name := include "coordination.name" . -}}
{{- $ready := lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "status" "readyReplicas" 0 -}}
{{- $config := lookup "v1" "ConfigMap" .Release.Namespace $name | dig "data" "zoo.cfg" "" -}}
{{- if or $ready (contains "coordination.bootstrapWhenAllEmpty=false" $config) }}true{{ end -}}
{{- end -}}
