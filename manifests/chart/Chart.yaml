apiVersion: v2
name: chatelaine
description: A Slack bot that manages the secrets of a GitOps Kubernetes cluster without being able to read them
type: application
# `npm run docs` copies both from package.json.
version: 0.11.0
appVersion: 0.11.0
# The bot requires ValidatingAdmissionPolicy.
kubeVersion: '>=1.30.0-0'
keywords: [slack, secrets, vault, openbao, external-secrets, flux, gitops]
annotations:
  artifacthub.io/license: Apache-2.0
  artifacthub.io/category: security
