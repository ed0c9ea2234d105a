{{- with include "chatelaine.worker" . | fromYaml -}}
# The worker's Vault role is bound to this name. The account has no Kubernetes role, and its only token is for Vault.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ .name }}
  namespace: {{ .namespace }}
  labels:
    app.kubernetes.io/name: chatelaine-worker
    {{- include "chatelaine.userLabels" (dict "root" $ "indent" 4) }}
automountServiceAccountToken: false
{{- end }}
