{{- $server := .Values.server }}
{{- $scheme := ternary "http" "https" .Values.global.tlsDisable }}
{{- $labels := dict "app.kubernetes.io/name" "vault" "app.kubernetes.io/instance" "vault" "component" "server" }}
{{- $active := $server.activeLabel }}
{{- $selectors := dict "vault" dict "vault-internal" dict "vault-active" (dict $active "true") "vault-standby" (dict $active "false") }}
{{- range $name, $selector := $selectors }}
{{- $isHeadless := eq $name "vault-internal" }}
---
apiVersion: v1
kind: Service
metadata: { name: {{ $name }}, labels: {{ toJson $labels }} }
spec:
  {{- if $isHeadless }}
  clusterIP: None
  {{- end }}
  publishNotReadyAddresses: {{ or $isHeadless $server.service.publishNotReadyAddresses }}
  selector: {{ merge $selector $labels | toJson }}
  ports: [{ name: {{ $scheme }}, port: 8200 }, { name: cluster, port: 8201 }]
{{- end }}
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: vault }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: vault }
rules:
  - { apiGroups: [authentication.k8s.io], resources: [tokenreviews], verbs: [create] }
  # Each node keeps its state in its pod's labels.
  - { apiGroups: [''], resources: [pods], resourceNames: [vault-0, vault-1, vault-2], verbs: [get, patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: vault }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: vault }
subjects: [{ kind: ServiceAccount, name: vault, namespace: {{ .Release.Namespace }} }]
---
apiVersion: v1
kind: ConfigMap
metadata: { name: vault }
data: { server.hcl: {{ toJson $server.ha.raft.config }} }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: vault, labels: {{ toJson $labels }} }
spec:
  replicas: 3
  serviceName: vault-internal
  # A sealed pod isn't ready, so Kubernetes must not wait for it.
  podManagementPolicy: Parallel
  updateStrategy: { type: OnDelete }
  selector: { matchLabels: {{ toJson $labels }} }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
  template:
    metadata: { labels: {{ toJson $labels }} }
    spec:
      serviceAccountName: vault
      terminationGracePeriodSeconds: 10
      securityContext: { runAsUser: 100 }
      volumes:
        - { name: config, configMap: { name: vault } }
        {{- range $server.volumes }}
        - {{ toJson . }}
        {{- end }}
      containers:
        - name: vault
          image: {{ $server.image.repository }}:{{ $server.image.tag }}
          command: [vault, server, -config=/config/server.hcl]
          ports: [{ name: {{ $scheme }}, containerPort: 8200 }]
          volumeMounts:
            - { name: config, mountPath: /config }
            - { name: data, mountPath: /vault/data }
            {{- range $server.volumeMounts }}
            - {{ toJson . }}
            {{- end }}
          readinessProbe:
            httpGet: { port: 8200, scheme: {{ upper $scheme }}, path: {{ quote $server.readinessProbe.path }} }
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 2
          env:
            - { name: VAULT_K8S_NAMESPACE, value: {{ .Release.Namespace }} }
            - { name: VAULT_K8S_POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            - { name: VAULT_ADDR, value: '{{ $scheme }}://127.0.0.1:8200' }
            - { name: VAULT_API_ADDR, value: '{{ $scheme }}://$(IP):8200' }
            - { name: VAULT_CLUSTER_ADDR, value: 'https://$(VAULT_K8S_POD_NAME).vault-internal:8201' }
            {{- range $name, $value := $server.extraEnvironmentVars }}
            - { name: {{ $name }}, value: {{ quote $value }} }
            {{- end }}
