# A minimal Flux HelmRelease, with the fields that Chatelaine and the sample manifests use.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: helmreleases.helm.toolkit.fluxcd.io
spec:
  group: helm.toolkit.fluxcd.io
  scope: Namespaced
  names: { kind: HelmRelease, plural: helmreleases }
  versions:
    - name: v2
      served: true
      storage: true
      subresources: { status: {} }
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              type: object
              required: [interval]
              x-kubernetes-validations:
                - rule: has(self.chart) != has(self.chartRef)
                  message: set exactly one of chart and chartRef
              properties:
                interval: { type: string, pattern: '^([0-9.]+(ms|s|m|h))+$' }
                timeout: { type: string, pattern: '^([0-9.]+(ms|s|m|h))+$' }
                suspend: { type: boolean }
                maxHistory: { type: integer }
                releaseName: { type: string }
                targetNamespace: { type: string }
                chartRef:
                  type: object
                  required: [kind, name]
                  properties:
                    kind: { type: string, enum: [OCIRepository, HelmChart, ExternalArtifact] }
                    name: { type: string }
                    namespace: { type: string }
                chart:
                  type: object
                  required: [spec]
                  properties:
                    spec:
                      type: object
                      required: [chart, sourceRef]
                      properties:
                        chart: { type: string }
                        version: { type: string }
                        reconcileStrategy: { type: string, enum: [ChartVersion, Revision] }
                        sourceRef:
                          type: object
                          required: [kind, name]
                          properties:
                            kind: { type: string, enum: [HelmRepository, GitRepository, Bucket] }
                            name: { type: string }
                            namespace: { type: string }
                values: { type: object, x-kubernetes-preserve-unknown-fields: true }
                valuesFrom:
                  type: array
                  items: { type: object, x-kubernetes-preserve-unknown-fields: true }
                # `init` copies these from the user's other HelmReleases, so any content is accepted.
                install: { type: object, x-kubernetes-preserve-unknown-fields: true }
                upgrade: { type: object, x-kubernetes-preserve-unknown-fields: true }
                rollback: { type: object, x-kubernetes-preserve-unknown-fields: true }
                uninstall: { type: object, x-kubernetes-preserve-unknown-fields: true }
                driftDetection: { type: object, x-kubernetes-preserve-unknown-fields: true }
            status:
              type: object
              x-kubernetes-preserve-unknown-fields: true
              # As in Flux, this default keeps health checks from passing before the first reconciliation.
              default: { observedGeneration: -1 }
