---
# ours
apiVersion: external-secrets.io/v1
kind: ExternalSecret
metadata:
  name: jellyfin
spec:
  secretStoreRef: {kind: ClusterSecretStore, name: vault}
  data:
    # for the API
    - secretKey: api-key # as the chart wants it
      remoteRef:
        key: kv/media/jellyfin
        property: api-key
    - secretKey: db-password
      remoteRef:
        key: kv/media/jellyfin
        property: db-password
    - secretKey: token
      remoteRef:
        key: kv/media/jellyfin
        property: token
    # a tail
  target:
    name: jellyfin-secret
