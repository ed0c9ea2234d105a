{{- if not (include "chatelaine.isRemote" .) -}}
# The bot's configuration. It contains no secrets, because tokens are read from files.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "chatelaine.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "chatelaine.labels" . | nindent 4 }}
data:
  chatelaine.yaml: |
    {{- include "chatelaine.config" . | nindent 4 }}
  {{- with .Values.vaultCa }}
  vault-ca.pem: {{ quote . }}
  {{- end }}
{{- end }}
