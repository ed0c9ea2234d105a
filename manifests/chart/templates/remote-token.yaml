{{- if and (include "chatelaine.isRemote" .) .Values.remoteCluster.tokenSecret -}}
# Kubernetes adds a token for the ServiceAccount and the cluster's CA certificate to this Secret. Copy both to the bot's
# cluster. The token doesn't expire, so delete this Secret to revoke it.
apiVersion: v1
kind: Secret
type: kubernetes.io/service-account-token
metadata:
  name: {{ include "chatelaine.fullname" . }}-token
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "chatelaine.labels" . | nindent 4 }}
  annotations:
    kubernetes.io/service-account.name: {{ include "chatelaine.fullname" . }}
{{- end }}
