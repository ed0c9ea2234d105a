{{- with $worker := include "chatelaine.worker" . | fromYaml -}}
{{- with $checks := include "chatelaine.loginChecks" $ | fromJsonArray -}}
{{- $urls := list -}}
{{- range $checks }}{{ $urls = append $urls (.url | default "https://default") }}{{ end -}}
{{- with $.Values.config.proxy }}{{ if has "issuers" .for }}{{ $urls = append $urls .url }}{{ end }}{{ end -}}
{{- $pod := dict "env" (list (dict "name" "LOGIN_CHECKS_FILE" "value" "/etc/checks/checks.json")) -}}
{{- $_ := set $pod "volumeMounts" (list (dict "name" "checks" "mountPath" "/etc/checks" "readOnly" true)) -}}
{{- $_ := set $pod "volumes" (list (dict "name" "checks" "configMap" (dict "name" "login-checks"))) -}}
{{- $parameters := include "chatelaine.workerParameters" "login" | fromYaml -}}
{{- $policy := dict "root" $ "policy" "login-job-only" "purpose" "login check" "parameters" $parameters "maxLength" 3200 "namespace" $worker.namespace "outlastsOthers" true -}}
# The addresses that values are sent to. The bot has no access to ConfigMaps.
apiVersion: v1
kind: ConfigMap
metadata:
  name: login-checks
  namespace: {{ $worker.namespace }}
  labels:
    app.kubernetes.io/name: chatelaine-worker
    {{- include "chatelaine.userLabels" (dict "root" $ "indent" 4) }}
data:
  checks.json: {{ toJson $checks | quote }}
---
{{ include "chatelaine.workerTask" (dict "root" $ "task" "login" "namespace" $worker.namespace "name" "login-checks" "role" (printf "%s-login.checks" $worker.role) "issuer" "login.checks" "pod" $pod) }}
---
{{ include "chatelaine.workerEgress" (dict "root" $ "namespace" $worker.namespace "name" "login-checks" "issuer" "login.checks" "urls" $urls) }}
---
# A Job with this label must be an exact copy of the Job for login checks, apart from its parameters.
{{ include "chatelaine.jobPolicy" $policy }}
{{ include "chatelaine.jobBindings" (merge (dict "name" "login-checks" "issuers" (dict "operator" "In" "values" (list "login.checks"))) $policy) }}
{{- end }}
{{- end }}
