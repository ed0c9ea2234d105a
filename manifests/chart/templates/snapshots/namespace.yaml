{{- with and .Values.snapshots.enabled (include "chatelaine.snapshots" . | fromYaml) -}}
{{- if eq .namespace $.Release.Namespace }}{{ fail "config.recovery.snapshots.namespace must differ from the release namespace" }}{{ end -}}
# A dedicated namespace without Secrets, so that a pod here has none to mount. The quota on Jobs limits how many
# snapshots anyone can request.
apiVersion: v1
kind: Namespace
metadata:
  name: {{ .namespace }}
  annotations:
    # Keep the snapshots when the chart is uninstalled.
    helm.sh/resource-policy: keep
  labels:
    app.kubernetes.io/name: vault-snapshots
    {{- include "chatelaine.userLabels" (dict "root" $ "indent" 4) }}
    pod-security.kubernetes.io/enforce: restricted
---
apiVersion: v1
kind: ResourceQuota
metadata:
  name: {{ .name }}
  namespace: {{ .namespace }}
  labels:
    app.kubernetes.io/name: vault-snapshots
    {{- include "chatelaine.userLabels" (dict "root" $ "indent" 4) }}
spec:
  hard:
    count/jobs.batch: '12'
    count/secrets: '0'
{{- end }}
