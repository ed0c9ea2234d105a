# A minimal Gateway API HTTPRoute, with the fields that the chart writes.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: httproutes.gateway.networking.k8s.io
  annotations:
    # The API server requires this annotation on every CRD in a k8s.io group.
    api-approved.kubernetes.io: unapproved, for tests only
spec:
  group: gateway.networking.k8s.io
  scope: Namespaced
  names: { kind: HTTPRoute, plural: httproutes }
  versions:
    - name: v1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              type: object
              properties:
                parentRefs:
                  type: array
                  items:
                    type: object
                    required: [name]
                    properties:
                      name: { type: string }
                      namespace: { type: string }
                      sectionName: { type: string }
                hostnames:
                  type: array
                  items: { type: string, pattern: '^[a-z0-9*][a-z0-9.-]*$' }
                rules:
                  type: array
                  items:
                    type: object
                    properties:
                      matches:
                        type: array
                        items:
                          type: object
                          properties:
                            path:
                              type: object
                              properties:
                                type: { type: string, enum: [Exact, PathPrefix, RegularExpression] }
                                value: { type: string, pattern: '^/' }
                      backendRefs:
                        type: array
                        items:
                          type: object
                          required: [name, port]
                          properties:
                            name: { type: string }
                            port: { type: integer, minimum: 1, maximum: 65535 }
