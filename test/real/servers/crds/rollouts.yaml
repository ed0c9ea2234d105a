# A minimal Argo Rollout, with the fields that Chatelaine uses.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: rollouts.argoproj.io
spec:
  group: argoproj.io
  scope: Namespaced
  names: { kind: Rollout, plural: rollouts }
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
        scale: { specReplicasPath: .spec.replicas, statusReplicasPath: .status.replicas }
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              type: object
              properties:
                replicas: { type: integer }
                paused: { type: boolean }
                progressDeadlineSeconds: { type: integer }
                restartAt: { type: string, format: date-time }
                strategy: { type: object, x-kubernetes-preserve-unknown-fields: true }
                template: { type: object, x-kubernetes-preserve-unknown-fields: true }
                workloadRef: { type: object, x-kubernetes-preserve-unknown-fields: true }
            status: { type: object, x-kubernetes-preserve-unknown-fields: true }
