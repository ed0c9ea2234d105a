apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ./helmrelease.yaml
  - ./ocirepository.yaml
  # The chatelaine-tokens Secret, described in chart/README.md. It is stored in Git so that the bot can start while
  # Vault is sealed. Encrypt it before you commit it: sops encrypt -i secret.sops.yaml
  - ./secret.sops.yaml
