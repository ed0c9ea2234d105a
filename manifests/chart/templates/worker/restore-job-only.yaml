{{- with include "chatelaine.worker" . | fromYaml -}}
{{- $parameters := include "chatelaine.workerParameters" "restore" | fromYaml -}}
{{- $names := list -}}
{{- range $.Values.worker.issuers }}{{ $names = append $names .name }}{{ end -}}
{{- if include "chatelaine.loginChecks" $ | fromJsonArray }}{{ $names = append $names "login.checks" }}{{ end -}}
# Lets the bot create only an exact copy of the worker's Job, apart from five pod annotations that say what to restore.
# If a mutating webhook changes Jobs, exclude the worker's namespace from it. Otherwise, the policy denies the bot's Jobs.
{{- $snapshots := include "chatelaine.snapshots" $ | fromYaml }}
{{- $policy := merge (dict "root" $ "policy" "restore-job-only" "purpose" "worker" "parameters" $parameters "exempt" $snapshots) . }}
{{- with $names }}{{ $_ := set $policy "issuers" (dict "operator" "NotIn" "values" .) }}{{ end }}
{{ include "chatelaine.jobPolicy" $policy }}
{{ include "chatelaine.jobBindings" $policy }}
{{- end }}
