---
# ours
apiVersion: external-secrets.io/v1
kind: ExternalSecret
metadata:
  name: jellyfin
spec:
  secretStoreRef: {kind: ClusterSecretStore, name: vault}
  target:
    name: jellyfin-secret
    template:
      data:
        API_KEY: '{{ .API_KEY }}'
        URL: "https://{{ .USER }}:{{ .PASSWORD }}@host" # both
        PORT: '{{ .PORT }}'
        db-password: '{{ index . "db-password" }}'
  dataFrom:
  - extract:
      key: media/jellyfin
