# Two passwords that Vault never had. A forced sync replaces the first, and does nothing to the second.
apiVersion: generators.external-secrets.io/v1alpha1
kind: Password
metadata: { name: random, namespace: apps }
spec: { length: 24, noUpper: false, allowRepeat: true }
---
apiVersion: external-secrets.io/v1
kind: ExternalSecret
metadata: { name: generated-on-change, namespace: apps }
spec:
  refreshPolicy: OnChange
  dataFrom: [{ sourceRef: { generatorRef: { kind: Password, name: random } } }]
---
apiVersion: external-secrets.io/v1
kind: ExternalSecret
metadata: { name: generated-once, namespace: apps }
spec:
  refreshInterval: '0'
  dataFrom: [{ sourceRef: { generatorRef: { kind: Password, name: random } } }]
