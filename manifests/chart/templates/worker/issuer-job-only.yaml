{{- with $worker := include "chatelaine.worker" . | fromYaml -}}
{{- with $.Values.worker.issuers -}}
{{- $parameters := include "chatelaine.workerParameters" "issuer" | fromYaml -}}
{{- $policy := dict "root" $ "policy" "issuer-job-only" "purpose" "issuer" "parameters" $parameters "namespace" $worker.namespace "outlastsOthers" true -}}
# A Job with an issuer's label must be an exact copy of that issuer's Job, apart from its parameters. restore-job-only
# leaves those labels to this policy, so it has to be applied later: by name with Helm, and by sync wave with Argo CD.
{{ include "chatelaine.jobPolicy" $policy }}
{{- range . }}
{{- $issuers := dict "operator" "In" "values" (list .name) }}
{{ include "chatelaine.jobBindings" (merge (dict "binding" (printf "issuer-%s-job-only" .name) "name" (printf "issuer-%s" .name) "issuers" $issuers) $policy) }}
{{- end }}
{{- end }}
{{- end }}
