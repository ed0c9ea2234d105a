# Gives ExternalSecrets in every namespace access to the KV v2 mount `kv` in OpenBao or Vault.
# The active Service avoids sealed nodes and lagging standbys. If Vault isn't in HA mode, use the `vault` Service
# instead.
apiVersion: external-secrets.io/v1
kind: ClusterSecretStore
metadata:
  name: vault
  labels:
    app.kubernetes.io/name: chatelaine
spec:
  provider:
    vault:
      server: http://vault-active.security.svc:8200
      path: kv
      version: v2
      auth:
        kubernetes:
          mountPath: kubernetes
          role: external-secrets
          serviceAccountRef:
            name: external-secrets
            namespace: external-secrets
            audiences: [vault]
