# As long as there is no release to use: this in the place of ocirepository.yaml, and in helmrelease.yaml, in the place of
# `chartRef`,
#   chart:
#     spec:
#       chart: ./manifests/chart
#       reconcileStrategy: Revision
#       sourceRef: { kind: GitRepository, name: chatelaine }
# and below `values` the image that you have built with `npm run image` and pushed:
#     image: { repository: registry.example.org/chatelaine, tag: 0.2.0 }
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata:
  name: chatelaine
spec:
  interval: 1h
  url: https://git.example.org/chatelaine
  ref:
    branch: main
  ignore: |
    /*
    !/manifests
