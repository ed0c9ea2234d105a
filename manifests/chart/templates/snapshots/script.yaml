{{- with and .Values.snapshots.enabled (include "chatelaine.snapshots" . | fromYaml) -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .name }}
  namespace: {{ .namespace }}
  labels:
    app.kubernetes.io/name: vault-snapshots
    {{- include "chatelaine.userLabels" (dict "root" $ "indent" 4) }}
data:
  take-snapshot.sh: |
    {{- $.Files.Get "files/take-snapshot.sh" | nindent 4 }}
  {{- with $.Values.vaultCa | default $.Values.worker.caCertificates }}
  vault-ca.pem: {{ quote . }}
  {{- end }}
{{- end }}
