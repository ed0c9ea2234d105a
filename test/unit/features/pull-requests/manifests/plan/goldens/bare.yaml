apiVersion: external-secrets.io/v1
kind: ExternalSecret
metadata:
  name: jellyfin
  namespace: media
spec:
  secretStoreRef:
    kind: ClusterSecretStore
    name: vault
  target:
    name: jellyfin
    template:
      data:
        api-key: '{{ index . "api-key" }}'
  dataFrom:
    - extract:
        key: kv/media/jellyfin
