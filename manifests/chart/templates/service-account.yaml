# The bot's Vault role is bound to this ServiceAccount's name and namespace.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "chatelaine.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "chatelaine.labels" . | nindent 4 }}
# Only the Deployment requests a token. Other pods that use this ServiceAccount get none by default.
automountServiceAccountToken: false
