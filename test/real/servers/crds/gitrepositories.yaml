# A minimal Flux GitRepository, with the fields that Chatelaine reads or writes.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: gitrepositories.source.toolkit.fluxcd.io
spec:
  group: source.toolkit.fluxcd.io
  scope: Namespaced
  names: { kind: GitRepository, plural: gitrepositories }
  versions:
    - name: v1
      served: true
      storage: true
      subresources: { status: {} }
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              type: object
              required: [interval, url]
              properties:
                interval: { type: string, pattern: '^([0-9.]+(ms|s|m|h))+$' }
                url: { type: string, pattern: '^(https?|ssh)://' }
                # The bot tests its admission policy with a dry-run change to this field.
                timeout: { type: string, pattern: '^([0-9.]+(ms|s|m))+$', default: 60s }
                suspend: { type: boolean }
                ignore: { type: string }
                sparseCheckout: { type: array, items: { type: string } }
                secretRef:
                  type: object
                  required: [name]
                  properties:
                    name: { type: string }
                ref:
                  type: object
                  properties:
                    branch: { type: string }
                    commit: { type: string }
                    name: { type: string }
                    semver: { type: string }
                    tag: { type: string }
            status:
              type: object
              x-kubernetes-preserve-unknown-fields: true
              # As in Flux, this default keeps health checks from passing before the first reconciliation.
              default: { observedGeneration: -1 }
