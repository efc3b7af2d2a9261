{{- /*
Refuses an upgrade that could end the quorum. This file renders no object, and lookup finds nothing if the chart is only rendered.
*/}}
{{- if and .Release.IsUpgrade (.Values.upgradeCheck).enabled }}
{{- $name := include "coordination.name" . }}
{{- $namespace := .Release.Namespace }}
{{- $replicas := int .Values.replicas }}
{{- $current := lookup "apps/v1" "StatefulSet" $namespace $name | dig "spec" "replicas" 0 | int }}
{{- $running := 0 }}
{{- $hasReadyPod := false }}
{{- $unready := list }}
{{- /* The schema allows up to seven pods. */}}
{{- range $id := untilStep 1 8 1 }}
{{- $podName := printf "%s-%d" $name $id }}
{{- $pod := lookup "v1" "Pod" $namespace $podName }}
{{- $isTerminating := dig "metadata" "deletionTimestamp" "" $pod }}
{{- if and (eq (dig "status" "phase" "" $pod) "Running") (not $isTerminating) }}{{ $running = add1 $running }}{{ end }}
{{- /* The pods that this upgrade removes or adds need not be ready. */}}
{{- if le $id $replicas }}
{{- $isReady := false }}
{{- range dig "status" "conditions" list $pod }}
{{- if and (eq .type "Ready") (eq .status "True") }}{{ $isReady = true }}{{ end }}
{{- end }}
{{- if and $isReady (not $isTerminating) }}
{{- $hasReadyPod = true }}
{{- else if or $pod (le $id $current) }}
{{- $unready = append $unready $podName }}
{{- end }}
{{- end }}
{{- end }}
{{- /* The exemption names one revision, so it cannot outlive the repair, as a value would under --reuse-values. */}}
{{- $exempt := lookup "v1" "ConfigMap" $namespace $name | dig "metadata" "annotations" "coordination/repair-revision" "" }}
{{- if ne $exempt (toString .Release.Revision) }}
{{- $allow := printf "kubectl annotate --namespace %s --overwrite configmap %s coordination/repair-revision=%d" $namespace $name .Release.Revision }}
{{- /* Helm cannot see which pods vote. This refusal comes first, because the exemption for the other one would skip it unseen. */}}
{{- if le (mul 2 $replicas) $running }}
{{- fail (printf (join " " (list
  "The upgrade was refused, because replicas=%d is not a majority of the %d running pods. If they all vote, the ensemble would lose its quorum."
  "Nothing was changed. If your values are outdated, correct replicas. Shrinking is safe after 'coordination members remove' has removed"
  "the other voters. Then allow it once with this command, and repeat the upgrade:\n" "%s\n"))
  $replicas $running $allow) }}
{{- end }}
{{- /* With podManagementPolicy Parallel, a rollout stops the last pod even if another is down. Without a ready pod, there is no quorum to lose. */}}
{{- if and $unready $hasReadyPod }}
{{- fail (printf (join " " (list
  "The upgrade was refused, because these pods are not ready: %s. A rollout would stop another pod, and the ensemble could lose its quorum."
  "Nothing was changed. Wait until all pods are ready. If this upgrade is the repair, allow it once with this command, and repeat it:\n" "%s\n"))
  (join ", " $unready) $allow) }}
{{- end }}
{{- end }}
{{- end }}
