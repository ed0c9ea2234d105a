{{- with include "chatelaine.worker" . | fromYaml -}}
{{- if has .namespace (list $.Release.Namespace (include "chatelaine.snapshots" $ | fromYaml).namespace) }}{{ fail "config.worker.namespace must be a namespace of its own" }}{{ end -}}
# Anyone who can create a pod in this namespace can use the worker's Vault role, which reads secrets. The quota limits
# how many Jobs anyone can start at a time.
apiVersion: v1
kind: Namespace
metadata:
  name: {{ .namespace }}
  labels:
    app.kubernetes.io/name: chatelaine-worker
    {{- include "chatelaine.userLabels" (dict "root" $ "indent" 4) }}
    pod-security.kubernetes.io/enforce: restricted
---
apiVersion: v1
kind: ResourceQuota
metadata:
  name: worker
  namespace: {{ .namespace }}
  labels:
    app.kubernetes.io/name: chatelaine-worker
    {{- include "chatelaine.userLabels" (dict "root" $ "indent" 4) }}
spec:
  hard:
    count/jobs.batch: '{{ $.Values.worker.issuers | default list | len | mul 25 | add (ternary 50 100 (empty (include "chatelaine.loginChecks" $ | fromJsonArray))) }}'
{{- end }}
