{{- with include "chatelaine.snapshots" . | fromYaml -}}
# Lets the bot create only one kind of Job: an exact copy of the snapshot CronJob's jobTemplate, in the same namespace
# and owned by the CronJob. The CronJob is the policy's parameter. If it doesn't exist, all new Jobs in that
# namespace are denied.
#
# Before admission, the API server adds a selector, four pod labels and the defaults listed below. The rules iterate
# over all keys, so they deny fields that Kubernetes adds later. If a mutating webhook changes Jobs, exclude this
# namespace from it. Otherwise, the policy denies the bot's Jobs.
{{- $worker := include "chatelaine.worker" $ | fromYaml }}
{{- $policy := merge (dict "root" $ "policy" "snapshot-job-only" "purpose" "snapshot" "exempt" $worker) . }}
{{ include "chatelaine.jobPolicy" $policy }}
{{ include "chatelaine.jobBindings" $policy }}
{{- end }}
