slack:
  mode: socket
  botToken: {file: /var/run/secrets/slack/bot-token}
  appToken: {file: /var/run/secrets/slack/app-token}
  # signingSecret: {env: SLACK_SIGNING_SECRET}
  port: 3000
  commands:
    secret: /secret
    vault: /vault
  quietHours:
    from: 21
    to: 7
    zone: UTC
  editsPerMinute: 40
  # apiUrl: https://slack.com/api/
vault:
  name: vault
  address: http://vault.security.svc:8200
  knownAs: []
  # namespace: team-a
  mount: kv
  otherMounts: []
  people: {}
  # caFile: /etc/chatelaine/vault-ca.pem
  auth: {kubernetes: {mount: kubernetes, role: chatelaine, tokenFile: /var/run/secrets/vault/token}}
  replicas:
    - {name: vault-0, address: http://vault-0.vault-internal.security.svc:8200}
    - {name: vault-1, address: http://vault-1.vault-internal.security.svc:8200}
    - {name: vault-2, address: http://vault-2.vault-internal.security.svc:8200}
# vaults:
#   - {name: staging, address: https://vault.staging.example.org, auth: {kubernetes: {}}, skipDuplicateCheck: false}
kubernetes:
  # kubeconfig: /etc/chatelaine/kubeconfig
  # context: home
  # server: https://kubernetes.example:6443
  # tokenFile: /etc/chatelaine/kubernetes-token
  # caFile: /etc/chatelaine/kubernetes-ca.pem
  namespace: chatelaine
# clusters:
#   - {name: staging, server: https://staging.example.org:6443, tokenFile: /var/run/secrets/clusters/staging/token, caFile: /var/run/secrets/clusters/staging/ca.crt, vaults: [staging], mounts: [kv], maxObjects: 20000}
#   - {name: production, local: true}
groups:
  platform-admins: [U0000000001, terminal]
  media: [U0000000002, U0000000003]
grants:
  - {to: [platform-admins], may: [admin], namespaces: ['*']}
  - {to: [media], may: [developer], namespaces: [media], paths: [media/**]}
  - {to: ['*'], may: [viewer], namespaces: [media, home]}
limits:
  rotationsPerDay: 5
  pauseSeconds: 30
  syncSeconds: 60
  rolloutSeconds: 300
  settleSeconds: 30
  watchSeconds: 600
rollback:
  automatic: true
git:
  host: github
  address: https://github.com
  # caFile: /etc/chatelaine/git-ca.pem
  repository: home/cluster
  base: main
  artifacts: {}
  auth: {app: {id: 123456, installation: 7890123, privateKey: {file: /var/run/secrets/git/app.pem}}}
  people: {U0000000001: [ada], U0000000002: [robin, robin-work]}
  approval: second-person
  label: chatelaine
  labels: []
  pollSeconds: 20
  webhook:
    port: 8082
    secret: {file: /var/run/secrets/git/webhook-secret}
  expiryDays: 14
  graceDays: 30
gitops:
  paths:
    bootstrap: 'kubernetes/apps/{namespace}/{app}/app/secret.sops.yaml'
    infrastructure: 'kubernetes/apps/{namespace}/{app}/app/externalsecret.yaml'
    application: 'kubernetes/apps/{namespace}/{app}/app/externalsecret.yaml'
    certificate: 'kubernetes/apps/{namespace}/{app}/app/certificate.yaml'
  # secretPath: '{namespace}/{app}'
  # store: {kind: ClusterSecretStore, name: vault}
  key: mount/data/path
  read: data
  refreshInterval: 1h
  issuer:
    kind: ClusterIssuer
    name: letsencrypt
welcome: false
alerts:
  channel: C0000000001
  # alertmanager: {url: http://alertmanager-operated.monitoring.svc:9093, authorization: {file: /var/run/secrets/alertmanager/authorization}, caFile: /etc/alertmanager-ca/ca.crt, labels: {cluster: home}}
  mention: [platform-admins]
  pollSeconds: 1.5
  reminders:
    day: monday
    hour: 9
    zone: UTC
  autoRotation:
    from: 2
    to: 5
  calmSeconds: 300
  # failingSeconds: 60
recovery:
  snapshots:
    namespace: vault-snapshots
    cronJob: vault-snapshots
    maxAgeHours: 13
  shareHolders: [platform-admins]
worker:
  namespace: chatelaine-worker
  role: chatelaine-restore
  # issuers:
  #   - {name: garage, type: garage, url: http://garage.storage.svc:3903, secretName: garage-admin, entries: [{path: storage/backups, idKey: access-key-id, key: secret-access-key, user: backups}]}
  #   - {name: minio, type: custom, image: registry.example.org/minio-issuer:1, command: [/issuer.sh], secretName: minio-admin, options: {}, caCertificates: '', deleteAfter: 1d, entries: [{path: storage/photos, idKey: id, secretKey: secret, identity: photos, initialId: photos-1, lifetime: 90d}]}
  #   - {name: shop, type: http, url: https://shop.example.org, request: {path: /api/me}, change: [{path: /api/session, keep: {id: user.id, token: token, kept: user.role}}, {method: PUT, path: /api/users/$id, bearer: $token, json: {password: $new, role: $kept}}], entries: [{path: home/shop, key: owner-password, user: owner}]}
  # checks:
  #   - {path: git/gitea, key: password, type: gitea, url: http://gitea-http.git.svc:3000, user: admin}
  #   - {path: home/wiki, key: api-key, type: http, url: https://wiki.example.org, external: true, caCertificates: '', request: {path: /api/me, headers: {X-Api-Key: $value}}, accepted: [{status: 200, json: {active: true}}], refused: [{status: 403}]}
  #   - {path: home/wiki, key: db, type: postgresql, url: postgresql://db.home.svc/wiki, user: wiki, options: {tls: require}}
  #   - {path: home/wiki, key: secret, idKey: id, type: s3, url: https://s3.example.org, options: {region: garage}}
  #   - {path: home/shop, key: password, type: http, url: https://shop.example.org/login, user: admin, request: {method: POST, form: {name: $user, password: $value}}}
# proxy: {url: http://proxy.example.org:3128, credentials: {env: PROXY_LOGIN}, for: [slack, git]}
# docsUrl: https://github.com/home/chatelaine/blob/main/docs
operations:
  leaseSeconds: 15
signing:
  keys: {file: /var/run/secrets/signing/bot}
  terminalKeys: {file: /var/run/secrets/signing/terminal}
  # agentKeys: {file: /var/run/secrets/signing/agent}
web:
  port: 8080
  page:
    port: 8081
    publicUrl: https://secrets.example.org
  metrics:
    port: 8083
log:
  level: info
