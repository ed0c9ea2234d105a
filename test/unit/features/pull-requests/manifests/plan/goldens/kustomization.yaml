---
kind: Kustomization
resources:
  - ./externalsecret.yaml
  - ./helmrelease.yaml
