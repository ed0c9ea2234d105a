# For a repository with one directory per app. Put this file and app/ in a directory such as
# kubernetes/apps/chatelaine/chatelaine, and put namespace.yaml with your other namespaces.
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  name: chatelaine
  namespace: flux-system
spec:
  interval: 1h
  path: ./kubernetes/apps/chatelaine/chatelaine/app
  targetNamespace: chatelaine
  sourceRef:
    kind: GitRepository
    name: flux-system
  prune: true
  wait: true
  timeout: 5m
  # Decrypts secret.sops.yaml with the cluster's age key.
  decryption:
    provider: sops
    secretRef:
      name: sops-age
