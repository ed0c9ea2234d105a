# Apply this directory separately, and only if Vault's volumes are on Longhorn.
# To go back to a snapshot, follow docs/runbooks/revert-volumes.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - vault-volumes.yaml
