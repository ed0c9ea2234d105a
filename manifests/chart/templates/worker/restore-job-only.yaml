{{- with include "chatelaine.worker" . | fromYaml -}}
{{- $path := "^[A-Za-z0-9_][A-Za-z0-9._@+=~-]*(/[A-Za-z0-9_][A-Za-z0-9._@+=~-]*)*$" -}}
{{- $version := "^[1-9][0-9]{0,8}$" -}}
{{- $parameters := dict -}}
{{- range $name, $pattern := dict "vault" "^[a-z0-9-]{1,32}$" "mount" $path "path" $path "version" $version "current" $version -}}
{{- $_ := set $parameters (printf "restore.chatelaine.dev/%s" $name) $pattern -}}
{{- end -}}
# Lets the bot create only an exact copy of the worker's Job, apart from five pod annotations that say what to restore.
# If a mutating webhook changes Jobs, exclude the worker's namespace from it. Otherwise, the policy denies the bot's Jobs.
{{- $snapshots := include "chatelaine.snapshots" $ | fromYaml }}
{{ include "chatelaine.jobPolicy" (merge (dict "root" $ "policy" "restore-job-only" "purpose" "worker" "parameters" $parameters "exempt" $snapshots) .) }}
{{- end }}
