# The complete installation as plain YAML, used by the tests. chatelaine.yaml is rendered from chart/ with the values in
# flux/app. It assumes that External Secrets and Vault or OpenBao are installed. For your own cluster, use the chart.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - flux/namespace.yaml
  - chatelaine.yaml
  - external-secrets
  - vault
