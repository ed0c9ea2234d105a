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
    template:
      engineVersion: v2
      mergePolicy: Replace
      metadata: {}
      data:
        API_KEY: "{{ .API_KEY }}"
        db-password: '{{ index . "db-password" }}'
  dataFrom:
    - extract:
        key: kv/data/media/jellyfin
        conversionStrategy: Default
        decodingStrategy: None
        metadataPolicy: None
