# The bot's permissions. Never add access to secrets, pods/exec, serviceaccounts/token, roles or impersonation.
# `patch` alone would let the bot obtain a Secret, for example by adding an envFrom. annotations-only.yaml therefore
# limits every `patch` to annotations, or to one condition for certificates/status. Rules for kinds that aren't
# installed have no effect.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "chatelaine.fullname" . }}
  labels:
    {{- include "chatelaine.labels" . | nindent 4 }}
rules:
  # Find the ExternalSecrets that read a path, check their status, and force a sync.
  - apiGroups: [external-secrets.io]
    resources: [externalsecrets]
    verbs: [get, list, watch, patch]
  # Find the stores that use the bot's mount, and revalidate them after Vault is unsealed.
  - apiGroups: [external-secrets.io]
    resources: [secretstores, clustersecretstores]
    verbs: [get, list, watch, patch]
  - apiGroups: [external-secrets.io]
    resources: [clusterexternalsecrets]
    verbs: [get, list, watch]
  # Find the workloads that use a Secret, and restart them.
  - apiGroups: [apps]
    resources: [deployments, statefulsets, daemonsets]
    verbs: [get, list, watch, patch]
  - apiGroups: [argoproj.io]
    resources: [rollouts]
    verbs: [get, list, watch, patch]
  # CronJobs need no restart, because each run reads the current Secret.
  - apiGroups: [batch]
    resources: [cronjobs]
    verbs: [get, list, watch]
  # Find image pull Secrets. This doesn't include ServiceAccount tokens.
  - apiGroups: ['']
    resources: [serviceaccounts]
    verbs: [get, list, watch]
  # Find out why an ExternalSecret is failing. Its status doesn't give the cause.
  - apiGroups: ['']
    resources: [events]
    verbs: [list]
  # See what Flux applies, and trigger a reconciliation.
  - apiGroups: [kustomize.toolkit.fluxcd.io]
    resources: [kustomizations]
    verbs: [get, list, watch, patch]
  - apiGroups: [source.toolkit.fluxcd.io]
    resources: [gitrepositories]
    verbs: [get, list, watch, patch]
  # Find the HelmReleases that take values from a Secret, and check whether Flux has upgraded them.
  - apiGroups: [helm.toolkit.fluxcd.io]
    resources: [helmreleases]
    verbs: [get, list, watch]
  # See what Argo CD applies, and request a refresh.
  - apiGroups: [argoproj.io]
    resources: [applications, applicationsets]
    verbs: [get, list, patch]
  # Check certificates, and explain why one isn't issued.
  - apiGroups: [cert-manager.io]
    resources: [certificates, certificaterequests, issuers, clusterissuers]
    verbs: [get, list]
  # Check whether a database operator has applied a password. These objects contain no passwords.
  - apiGroups: [postgresql.cnpg.io]
    resources: [clusters, databaseroles]
    verbs: [get, list]
  - apiGroups: [k8s.mariadb.com]
    resources: [users]
    verbs: [get, list]
  - apiGroups: [rabbitmq.com]
    resources: [users]
    verbs: [get, list]
  # Find dynamic database credentials. These objects contain only a Vault path, not a password.
  - apiGroups: [generators.external-secrets.io]
    resources: [vaultdynamicsecrets]
    verbs: [get, list, watch]
  - apiGroups: [cert-manager.io]
    resources: [certificates/status]
    verbs: [patch]
  # Find other users of a value, so that a rotation isn't reported as verified while they may have the old one.
  - apiGroups: ['']
    resources: [pods]
    verbs: [list]
  # Restart the workloads that share a budget in turn.
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [list]
  # Name the Jobs that Reloader runs again when a Secret changes.
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [list]
  # Tell the server of a login check from its clients.
  - apiGroups: ['']
    resources: [services]
    verbs: [list]
  - apiGroups: [external-secrets.io]
    resources: [pushsecrets]
    verbs: [list]
  - apiGroups: [secrets-store.csi.x-k8s.io]
    resources: [secretproviderclasses]
    verbs: [list]
  - apiGroups: [secrets.hashicorp.com]
    resources: [vaultstaticsecrets, vaultdynamicsecrets]
    verbs: [list]
  # Name the resource that refers to a Secret that no workload uses.
  - apiGroups: [source.toolkit.fluxcd.io]
    resources: [helmrepositories, ocirepositories]
    verbs: [list]
  - apiGroups: [networking.k8s.io]
    resources: [ingresses]
    verbs: [list]
  - apiGroups: [volsync.backube]
    resources: [replicationsources]
    verbs: [list]
  - apiGroups: [barmancloud.cnpg.io]
    resources: [objectstores]
    verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ include "chatelaine.fullname" . }}
  labels:
    {{- include "chatelaine.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ include "chatelaine.fullname" . }}
subjects:
  - kind: ServiceAccount
    name: {{ include "chatelaine.fullname" . }}
    namespace: {{ .Release.Namespace }}
{{- if not (include "chatelaine.isRemote" .) }}
---
# The bot stores its journals and locks in Leases.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "chatelaine.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "chatelaine.labels" . | nindent 4 }}
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, list, watch, create, update, patch, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "chatelaine.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "chatelaine.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "chatelaine.fullname" . }}
subjects:
  - kind: ServiceAccount
    name: {{ include "chatelaine.fullname" . }}
    namespace: {{ .Release.Namespace }}
{{- end }}
