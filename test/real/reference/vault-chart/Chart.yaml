apiVersion: v2
name: vault
description: Three Vault pods for tests, with the Services, labels and value names of HashiCorp's chart.
version: 1.0.0
