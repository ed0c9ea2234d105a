# To install the chart from Git, use this file instead of ocirepository.yaml. In helmrelease.yaml, replace
# `chartRef` with:
#   chart:
#     spec:
#       chart: ./manifests/chart
#       reconcileStrategy: Revision
#       sourceRef: { kind: GitRepository, name: chatelaine }
# Then build the image with `npm run image`, push it, and add it under `values`:
#     image: { repository: registry.example.org/chatelaine, tag: 0.11.0 }
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata:
  name: chatelaine
spec:
  interval: 1h
  url: https://git.example.org/chatelaine
  ref:
    # The commit that you built the image from. A branch would upgrade the chart without its image.
    commit: COMMIT_SHA
  ignore: |
    /*
    !/manifests
