# Sets every value of the chart. It is only validated against the schema.
config:
  vault: { address: 'http://vault.example.org:8200' }
  groups: { platform-admins: [U0000000001] }
  grants: [{ to: [platform-admins], may: [read, rotate, confirm], namespaces: ['*'] }]
  git:
    host: github
    repository: home/cluster
    auth: { token: { file: /var/run/secrets/git/token } }
    webhook: { port: 8082, secret: { file: /var/run/secrets/git/webhook-secret } }
  alerts: { channel: C0000000001 }
  recovery: { snapshots: { namespace: vault-snapshots, cronJob: vault-snapshots } }
  web: { port: 8080, page: { port: 8081, publicUrl: 'https://secrets.example.org' }, metrics: { port: 8083 } }
existingSecret: my-tokens
image: { repository: registry.example.org/chatelaine, tag: 0.1.0, pullPolicy: Always }
imagePullSecrets: [{ name: registry }]
replicas: 3
fullnameOverride: keeper
vaultAudience: openbao
page:
  ingress: { enabled: true, className: internal, annotations: { a: b }, tlsSecret: page-tls }
  route: { enabled: true, annotations: { a: b }, parentRefs: [{ name: internal, namespace: network }] }
webhook:
  host: hook.example.org
  ingress: { enabled: true, className: external, annotations: { a: b }, tlsSecret: hook-tls }
  route: { enabled: true, annotations: { a: b }, parentRefs: [{ name: external, namespace: network }] }
slack:
  host: slack.example.org
  ingress: { enabled: true, className: external, annotations: { a: b }, tlsSecret: slack-tls }
  route: { enabled: true, annotations: { a: b }, parentRefs: [{ name: external, namespace: network }] }
networkPolicy:
  enabled: true
  from: [{ namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: network } } }]
  egress: [{ ports: [{ port: 3128 }] }]
metrics:
  prometheusNamespace: observability
  labels: { release: kube-prometheus-stack }
  serviceMonitor: { enabled: true }
  rules: { enabled: true, runbooks: 'https://example.org/docs/runbooks' }
  dashboard: { enabled: true, labels: { grafana_dashboard: '1' } }
snapshots:
  enabled: true
  address: http://vault-active.example.org:8200
  image: hashicorp/vault:1.20.0
  program: vault
  role: vault-snapshots
  schedule: 0 * * * *
  keepCount: 30
  keepDays: 7
  volume: { existingClaim: snapshots, storageClassName: nfs, accessModes: [ReadWriteOnce], size: 5Gi }
resources: { requests: { cpu: 50m, memory: 192Mi }, limits: { memory: 512Mi } }
podAnnotations: { reloader.stakater.com/auto: 'true' }
nodeSelector: { kubernetes.io/arch: arm64 }
tolerations: [{ operator: Exists }]
affinity: { nodeAffinity: {} }
env: [{ name: TZ, value: Europe/Berlin }]
volumes: [{ name: ca, configMap: { name: ca } }]
volumeMounts: [{ name: ca, mountPath: /etc/ca }]
