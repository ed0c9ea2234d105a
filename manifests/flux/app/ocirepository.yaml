# OWNER is whose releases you use; the notes of each release have this file with the name filled in.
apiVersion: source.toolkit.fluxcd.io/v1
kind: OCIRepository
metadata:
  name: chatelaine
spec:
  interval: 1h
  url: oci://ghcr.io/OWNER/charts/chatelaine
  ref:
    tag: 0.2.0
  layerSelector:
    mediaType: application/vnd.cncf.helm.chart.content.v1.tar+gzip
    operation: copy
  # Only what a release of that repository has signed is installed. Needs Flux 2.8.
  verify:
    provider: cosign
    matchOIDCIdentity:
      - issuer: ^https://token\.actions\.githubusercontent\.com$
        subject: ^https://github\.com/OWNER/chatelaine/\.github/workflows/release\.yaml@refs/tags/v.+$
