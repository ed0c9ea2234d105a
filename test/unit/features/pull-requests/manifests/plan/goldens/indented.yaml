---
# yaml-language-server: $schema=https://schemas.example.org/externalsecret_v1.json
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
        name: jellyfin-secret
        template:
            data:
                api-key: '{{ index . "api-key" }}'
    dataFrom:
      - extract:
            key: media/jellyfin
