{{- with include "chatelaine.snapshots" . | fromYaml -}}
# Lets the bot list and create Jobs in this namespace. A Job could run anything with any volume, so
# snapshot-job-only.yaml allows only exact copies of the CronJob's Job. The bot can't change or delete Jobs. Its read
# access to CronJobs is in rbac.yaml.
{{ include "chatelaine.jobRole" (dict "root" $ "role" "snapshots" "namespace" .namespace) }}
{{- end }}
