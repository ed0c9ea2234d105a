{{- with include "chatelaine.worker" . | fromYaml -}}
# Lets the bot read and create Jobs in this namespace, but not change or delete them, or read their logs.
# restore-job-only.yaml limits which Jobs it can create.
{{ include "chatelaine.jobRole" (dict "root" $ "role" "worker" "namespace" .namespace) }}
{{- end }}
