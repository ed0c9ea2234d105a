---
apiVersion: external-secrets.io/v1
kind: ExternalSecret
metadata:
  name: jellyfin
  namespace: media
spec:
  refreshInterval: 1h0m0s
  secretStoreRef:
    kind: ClusterSecretStore
    name: vault
  target:
    name: jellyfin-secret
    creationPolicy: Owner
    deletionPolicy: Retain
  data:
    - secretKey: api-key
      remoteRef:
        key: kv/data/media/jellyfin
        property: api-key
        conversionStrategy: Default
        decodingStrategy: None
        metadataPolicy: None
    - secretKey: db-password
      remoteRef:
        key: kv/data/media/jellyfin
        property: db-password
        conversionStrategy: Default
        decodingStrategy: None
        metadataPolicy: None
