# Lets Vault verify ServiceAccount tokens, which the bot and External Secrets use to log in. Skip this file if you
# installed Vault with its Helm chart, which creates the same binding.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: vault-token-reviewer
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: system:auth-delegator
subjects:
  - kind: ServiceAccount
    name: vault
    namespace: security
