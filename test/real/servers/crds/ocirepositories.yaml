# A minimal Flux OCIRepository, with the fields that `init` and the sample manifests write.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: ocirepositories.source.toolkit.fluxcd.io
spec:
  group: source.toolkit.fluxcd.io
  scope: Namespaced
  names: { kind: OCIRepository, plural: ocirepositories }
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
                url: { type: string, pattern: '^oci://' }
                ref:
                  type: object
                  properties:
                    tag: { type: string }
                layerSelector:
                  type: object
                  properties:
                    mediaType: { type: string }
                    operation: { type: string, enum: [copy, extract] }
                verify:
                  type: object
                  properties:
                    provider: { type: string, enum: [cosign, notation] }
                    matchOIDCIdentity:
                      type: array
                      items:
                        type: object
                        required: [issuer, subject]
                        properties:
                          issuer: { type: string }
                          subject: { type: string }
            status:
              type: object
              x-kubernetes-preserve-unknown-fields: true
              # As in Flux, this default keeps health checks from passing before the first reconciliation.
              default: { observedGeneration: -1 }
