# Replace OWNER with the GitHub account that publishes the chart, or copy this file from the release notes.
apiVersion: source.toolkit.fluxcd.io/v1
kind: OCIRepository
metadata:
  name: chatelaine
spec:
  interval: 1h
  url: oci://ghcr.io/OWNER/charts/chatelaine
  ref:
    tag: 0.11.0
  layerSelector:
    mediaType: application/vnd.cncf.helm.chart.content.v1.tar+gzip
    operation: copy
  # Installs only charts signed by that repository's release workflow. Requires Flux 2.8 or later.
  verify:
    provider: cosign
    matchOIDCIdentity:
      - issuer: ^https://token\.actions\.githubusercontent\.com$
        subject: ^https://github\.com/(?i:OWNER/chatelaine)/\.github/workflows/release\.yaml@refs/tags/v.+$
