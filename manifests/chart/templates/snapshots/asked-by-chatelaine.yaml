{{- with include "chatelaine.snapshots" . | fromYaml -}}
# Lets the bot list and create Jobs in this namespace. A Job could run anything with any volume, so
# snapshot-job-only.yaml allows only exact copies of the CronJob's Job. The bot can't change or delete Jobs. Its read
# access to CronJobs is in rbac.yaml.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "chatelaine.fullname" $ }}-snapshots
  namespace: {{ .namespace }}
  labels:
    {{- include "chatelaine.selector" $ | nindent 4 }}
rules:
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [get, list, create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "chatelaine.fullname" $ }}-snapshots
  namespace: {{ .namespace }}
  labels:
    {{- include "chatelaine.selector" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "chatelaine.fullname" $ }}-snapshots
subjects:
  - kind: ServiceAccount
    name: {{ include "chatelaine.fullname" $ }}
    namespace: {{ $.Release.Namespace }}
{{- end }}
