---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: jellyfin
  namespace: media
spec:
  secretName: jellyfin-tls
  dnsNames:
    - jellyfin.example.org
    - "*.media.example.org"
  issuerRef:
    group: cert-manager.io
    kind: ClusterIssuer
    name: letsencrypt
  duration: 2160h0m0s
  renewBefore: 720h0m0s
  isCA: false
  revisionHistoryLimit: 1
  privateKey:
    algorithm: ECDSA
    encoding: PKCS1
    rotationPolicy: Always
    size: 256
  usages:
    - digital signature
    - key encipherment
