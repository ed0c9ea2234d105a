# The controller with its default settings, and a store that is older than the bot: it uses Vault's plain Service, and
# asks for no audience.
apiVersion: v1
kind: Namespace
metadata: { name: external-secrets }
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: external-secrets, namespace: external-secrets }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: external-secrets }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin }
subjects: [{ kind: ServiceAccount, name: external-secrets, namespace: external-secrets }]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: external-secrets
  namespace: external-secrets
  labels: &labels { app.kubernetes.io/name: external-secrets }
spec:
  selector: { matchLabels: *labels }
  template:
    metadata: { labels: *labels }
    spec:
      serviceAccountName: external-secrets
      containers: [{ name: external-secrets, image: 'images.test/external-secrets:1', command: [external-secrets] }]
---
apiVersion: external-secrets.io/v1
kind: ClusterSecretStore
metadata: { name: vault }
spec:
  provider:
    vault:
      server: http://vault.security.svc:8200
      path: kv
      auth: { kubernetes: { role: external-secrets } }
