{{- with and .Values.snapshots.enabled (include "chatelaine.snapshots" . | fromYaml) -}}
# A Raft snapshot contains every secret in encrypted form, so the Job has a dedicated ServiceAccount. The Vault role in
# vault/setup.sh is bound to this name.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ .name }}
  namespace: {{ .namespace }}
  labels:
    app.kubernetes.io/name: vault-snapshots
    {{- include "chatelaine.userLabels" (dict "root" $ "indent" 4) }}
# This account needs no Kubernetes access. The CronJob requests a token that is valid only for Vault.
automountServiceAccountToken: false
{{- end }}
