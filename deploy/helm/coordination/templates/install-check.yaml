{{- /*
Refuses an installation that would start an empty ensemble although the claims of other pods remain. No server can detect that, because those
pods do not run. This file renders no object, and lookup finds nothing if the chart is only rendered.
*/}}
{{- if and .Release.IsInstall (.Values.upgradeCheck).enabled (kindIs "invalid" .Values.bootstrap) }}
{{- $hasOwnClaim := false }}
{{- $omitted := list }}
{{- /* The schema allows up to seven pods. */}}
{{- range $id := untilStep 1 8 1 }}
{{- $claim := printf "data-%s-%d" (include "coordination.name" $) $id }}
{{- if lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $claim }}
{{- if le $id (int $.Values.replicas) }}{{ $hasOwnClaim = true }}{{ else }}{{ $omitted = append $omitted $claim }}{{ end }}
{{- end }}
{{- end }}
{{- if and $omitted (not $hasOwnClaim) }}
{{- fail (printf (join " " (list
  "The installation was refused, because replicas=%d would start an empty ensemble, although these claims may have the data: %s."
  "Nothing was changed. If your values are outdated, correct replicas. To start with no data, delete these claims first."))
  (int .Values.replicas) (join ", " $omitted)) }}
{{- end }}
{{- end }}
