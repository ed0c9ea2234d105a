# Apply this directory separately, and only if Vault's volumes are on Longhorn.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - vault-volumes.yaml
