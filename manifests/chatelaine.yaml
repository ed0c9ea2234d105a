# The chart with the values of flux/app/helmrelease.yaml, for the tests and for clusters without Helm. Not to be edited:
# test/README.md has how it is made.
---
# Source: chatelaine/templates/snapshots/namespace.yaml
# A dedicated namespace without Secrets, so that a pod here has none to mount. The quota on Jobs limits how many
# snapshots anyone can request.
apiVersion: v1
kind: Namespace
metadata:
  name: vault-snapshots
  annotations:
    # Keep the snapshots when the chart is uninstalled.
    helm.sh/resource-policy: keep
  labels:
    app.kubernetes.io/name: vault-snapshots
    pod-security.kubernetes.io/enforce: restricted
---
# Source: chatelaine/templates/network-policy.yaml
# Ingress: health checks and the configured endpoints. Egress: DNS, Vault, the Git host, Alertmanager, the API server and HTTPS.
# Slack has no fixed IP addresses. If your network plugin supports DNS-based rules, use them to restrict HTTPS.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: chatelaine
  namespace: chatelaine
  labels:
    app.kubernetes.io/name: chatelaine
    app.kubernetes.io/instance: chatelaine
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: chatelaine
      app.kubernetes.io/instance: chatelaine
  policyTypes: [Ingress, Egress]
  ingress:
    - ports:
        - { port: 8080, protocol: TCP }
  egress:
    - ports:
        - { port: 53, protocol: UDP }
        - { port: 53, protocol: TCP }
        - { port: 443, protocol: TCP }
        # The API server's target port, for network plugins that apply policies after Service translation.
        - { port: 6443, protocol: TCP }
    - to:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: "security"
    - to:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: openshift-dns
      ports:
        - { port: 5353, protocol: UDP }
        - { port: 5353, protocol: TCP }
---
# Source: chatelaine/templates/snapshots/network-policy.yaml
# No ingress. Egress only to DNS and Vault. The node mounts the volume, so the pod needs no access to the storage.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: vault-snapshots
  namespace: vault-snapshots
  labels:
    app.kubernetes.io/name: vault-snapshots
spec:
  podSelector: {}
  policyTypes: [Ingress, Egress]
  egress:
    - ports:
        - { port: 53, protocol: UDP }
        - { port: 53, protocol: TCP }
    - to:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: "security"
    - to:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: openshift-dns
      ports:
        - { port: 5353, protocol: UDP }
        - { port: 5353, protocol: TCP }
---
# Source: chatelaine/templates/snapshots/namespace.yaml
apiVersion: v1
kind: ResourceQuota
metadata:
  name: vault-snapshots
  namespace: vault-snapshots
  labels:
    app.kubernetes.io/name: vault-snapshots
spec:
  hard:
    count/jobs.batch: '12'
    count/secrets: '0'
---
# Source: chatelaine/templates/disruption-budget.yaml
# Keeps one pod running while a node is drained. That pod resumes any interrupted operations.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: chatelaine
  namespace: chatelaine
  labels:
    app.kubernetes.io/name: chatelaine
    app.kubernetes.io/instance: chatelaine
spec:
  minAvailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: chatelaine
      app.kubernetes.io/instance: chatelaine
---
# Source: chatelaine/templates/service-account.yaml
# The bot's Vault role is bound to this ServiceAccount's name and namespace.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: chatelaine
  namespace: chatelaine
  labels:
    app.kubernetes.io/name: chatelaine
    app.kubernetes.io/instance: chatelaine
# Only the Deployment requests a token. Other pods that use this ServiceAccount get none by default.
automountServiceAccountToken: false
---
# Source: chatelaine/templates/snapshots/service-account.yaml
# A Raft snapshot contains every secret in encrypted form, so the Job has a dedicated ServiceAccount. The Vault role in
# vault/setup.sh is bound to this name.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: vault-snapshots
  namespace: vault-snapshots
  labels:
    app.kubernetes.io/name: vault-snapshots
# This account needs no Kubernetes access. The CronJob requests a token that is valid only for Vault.
automountServiceAccountToken: false
---
# Source: chatelaine/templates/config.yaml
# The bot's configuration. It contains no secrets, because tokens are read from files.
apiVersion: v1
kind: ConfigMap
metadata:
  name: chatelaine
  namespace: chatelaine
  labels:
    app.kubernetes.io/name: chatelaine
    app.kubernetes.io/instance: chatelaine
data:
  chatelaine.yaml: |
    alerts:
      channel: C0000000001
      mention:
      - platform-admins
    grants:
    - may:
      - admin
      namespaces:
      - '*'
      to:
      - platform-admins
    groups:
      platform-admins:
      - U0000000001
    kubernetes:
      namespace: chatelaine
    recovery:
      snapshots: {}
    signing:
      terminalKeys:
        file: /var/run/secrets/signing/terminal
    slack:
      appToken:
        file: /var/run/secrets/slack/app-token
      botToken:
        file: /var/run/secrets/slack/bot-token
    vault:
      address: http://vault-active.security.svc:8200
      auth:
        kubernetes:
          role: chatelaine
      replicas:
      - address: http://vault-0.vault-internal.security.svc:8200
        name: vault-0
      - address: http://vault-1.vault-internal.security.svc:8200
        name: vault-1
      - address: http://vault-2.vault-internal.security.svc:8200
        name: vault-2
    web:
      port: 8080
---
# Source: chatelaine/templates/snapshots/script.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: vault-snapshots
  namespace: vault-snapshots
  labels:
    app.kubernetes.io/name: vault-snapshots
data:
  take-snapshot.sh: |
    #!/bin/sh
    # Takes a Raft snapshot, verifies it, and then deletes old ones. It fails on any error, so a successful Job means that a
    # readable snapshot exists.
    #   ADDRESS     the URL of the active node (standbys can't take snapshots)
    #   FOLDER      a directory on a volume that is independent of Vault's
    #   KEEP_COUNT  the number of recent snapshots to keep, whatever their age
    #   KEEP_DAYS   newer snapshots are always kept, so that frequent requests can't push out good ones
    #   AUTH_MOUNT  the Kubernetes auth mount in the root namespace (default: kubernetes)
    #   BAO         the CLI: bao (default) or vault
    #   CLI_FOLDER  a directory for a copy of the CLI, if one is needed
    set -eu
    umask 077
    bao=${BAO:-bao}
    jwt=${JWT_FILE:-/var/run/secrets/vault/token}
    export BAO_ADDR="$ADDRESS" VAULT_ADDR="$ADDRESS"
    
    # Keep both tokens out of the process list: one is read from a file, the other from the environment.
    login() { "$bao" write -field=token "auth/${AUTH_MOUNT:-kubernetes}/login" role="${ROLE:-vault-snapshots}" jwt=@"$jwt"; }
    token=$(login) || {
      status=$?
      [ "$status" -eq 126 ] || exit "$status"
      # In some images, such as Vault 2.0.1, the program file asks for IPC_LOCK, so a pod without capabilities can't start
      # it. The CLI doesn't need that capability, and a copy doesn't ask for it.
      cp "$(command -v "$bao")" "${CLI_FOLDER:-/cli}/copy"
      bao=${CLI_FOLDER:-/cli}/copy
      token=$(login)
    }
    export BAO_TOKEN="$token" VAULT_TOKEN="$token"
    
    # Remove partial files from runs that were killed.
    find "$FOLDER" -maxdepth 1 -name '*.partial' -mtime +0 -exec rm -f {} +
    
    # Fail early if the volume is nearly full. Never delete snapshots to make room.
    newest=$(find "$FOLDER" -maxdepth 1 -name 'vault-*.snap' | sort | tail -n 1)
    if [ -n "$newest" ]; then
      need=$(($(wc -c < "$newest") / 512 + 1))
      free=$(df -Pk "$FOLDER" | awk 'NR == 2 { print $4 }')
      [ "$free" -gt "$need" ] || { echo "the volume has $free KiB left, and a snapshot may need $need" >&2; exit 1; }
    fi
    
    name=vault-$(date -u +%Y%m%dT%H%M%SZ)-${HOSTNAME:-manual}-$$.snap
    partial=$FOLDER/$name.partial
    "$bao" operator raft snapshot save "$partial"
    
    # A snapshot is a tar.gz archive that includes checksums of its contents.
    sums=$(tar -xzOf "$partial" SHA256SUMS)
    for part in meta.json state.bin; do
      want=$(echo "$sums" | awk -v part="$part" '$2 == part { print $1 }')
      have=$(tar -xzOf "$partial" "$part" | sha256sum | awk '{ print $1 }')
      [ -n "$want" ] && [ "$want" = "$have" ] || { echo "the snapshot is not whole: $part" >&2; exit 1; }
    done
    
    # Flush to disk before renaming the file or deleting older snapshots.
    sync
    mv "$partial" "$FOLDER/$name"
    echo "took $name, $(wc -c < "$FOLDER/$name") bytes"
    
    find "$FOLDER" -maxdepth 1 -name 'vault-*.snap' | sort -r | tail -n +"$((KEEP_COUNT + 1))" |
      while read -r old; do
        find "$old" -mtime +"$((KEEP_DAYS - 1))" -exec rm -f {} \; -exec echo "let go of" {} \;
      done
---
# Source: chatelaine/templates/snapshots/volume.yaml
# Use storage that is independent of Vault's disks and nodes, so that one failure can't destroy both.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: vault-snapshots
  namespace: vault-snapshots
  labels:
    app.kubernetes.io/name: vault-snapshots
  annotations:
    helm.sh/resource-policy: keep
spec:
  storageClassName: snapshots
  accessModes: ["ReadWriteMany"]
  resources:
    requests:
      storage: 10Gi
---
# Source: chatelaine/templates/rbac.yaml
# The bot's permissions. Never add access to secrets, pods/exec, serviceaccounts/token, roles or impersonation.
# `patch` alone would let the bot obtain a Secret, for example by adding an envFrom. annotations-only.yaml therefore
# limits every `patch` to annotations, or to one condition for certificates/status. Rules for kinds that aren't
# installed have no effect.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: chatelaine
  labels:
    app.kubernetes.io/name: chatelaine
    app.kubernetes.io/instance: chatelaine
rules:
  # Find the ExternalSecrets that read a path, check their status, and force a sync.
  - apiGroups: [external-secrets.io]
    resources: [externalsecrets]
    verbs: [get, list, watch, patch]
  # Find the stores that use the bot's mount, and revalidate them after Vault is unsealed.
  - apiGroups: [external-secrets.io]
    resources: [secretstores, clustersecretstores]
    verbs: [get, list, watch, patch]
  - apiGroups: [external-secrets.io]
    resources: [clusterexternalsecrets]
    verbs: [get, list, watch]
  # Find the workloads that use a Secret, and restart them.
  - apiGroups: [apps]
    resources: [deployments, statefulsets, daemonsets]
    verbs: [get, list, watch, patch]
  - apiGroups: [argoproj.io]
    resources: [rollouts]
    verbs: [get, list, watch, patch]
  # CronJobs need no restart, because each run reads the current Secret.
  - apiGroups: [batch]
    resources: [cronjobs]
    verbs: [get, list, watch]
  # Find image pull Secrets. This doesn't include ServiceAccount tokens.
  - apiGroups: ['']
    resources: [serviceaccounts]
    verbs: [get, list, watch]
  # Find out why an ExternalSecret is failing. Its status doesn't give the cause.
  - apiGroups: ['']
    resources: [events]
    verbs: [list]
  # See what Flux applies, and trigger a reconciliation.
  - apiGroups: [kustomize.toolkit.fluxcd.io]
    resources: [kustomizations]
    verbs: [get, list, watch, patch]
  - apiGroups: [source.toolkit.fluxcd.io]
    resources: [gitrepositories]
    verbs: [get, list, watch, patch]
  # Find the HelmReleases that take values from a Secret, and check whether Flux has upgraded them.
  - apiGroups: [helm.toolkit.fluxcd.io]
    resources: [helmreleases]
    verbs: [get, list, watch]
  # See what Argo CD applies, and request a refresh.
  - apiGroups: [argoproj.io]
    resources: [applications, applicationsets]
    verbs: [get, list, patch]
  # Check certificates, and explain why one isn't issued.
  - apiGroups: [cert-manager.io]
    resources: [certificates, certificaterequests, issuers, clusterissuers]
    verbs: [get, list]
  # Check whether a database operator has applied a password. These objects contain no passwords.
  - apiGroups: [postgresql.cnpg.io]
    resources: [clusters, databaseroles]
    verbs: [get, list]
  - apiGroups: [k8s.mariadb.com]
    resources: [users]
    verbs: [get, list]
  - apiGroups: [rabbitmq.com]
    resources: [users]
    verbs: [get, list]
  # Find dynamic database credentials. These objects contain only a Vault path, not a password.
  - apiGroups: [generators.external-secrets.io]
    resources: [vaultdynamicsecrets]
    verbs: [get, list, watch]
  - apiGroups: [cert-manager.io]
    resources: [certificates/status]
    verbs: [patch]
  # Find other users of a value, so that a rotation isn't reported as verified while they may have the old one.
  - apiGroups: ['']
    resources: [pods]
    verbs: [list]
  # Restart the workloads that share a budget in turn.
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [list]
  # Name the Jobs that Reloader runs again when a Secret changes.
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [list]
  # Tell the server of a login check from its clients.
  - apiGroups: ['']
    resources: [services]
    verbs: [list]
  - apiGroups: [external-secrets.io]
    resources: [pushsecrets]
    verbs: [list]
  - apiGroups: [secrets-store.csi.x-k8s.io]
    resources: [secretproviderclasses]
    verbs: [list]
  - apiGroups: [secrets.hashicorp.com]
    resources: [vaultstaticsecrets, vaultdynamicsecrets]
    verbs: [list]
  # Name the resource that refers to a Secret that no workload uses.
  - apiGroups: [source.toolkit.fluxcd.io]
    resources: [helmrepositories, ocirepositories]
    verbs: [list]
  - apiGroups: [networking.k8s.io]
    resources: [ingresses]
    verbs: [list]
  - apiGroups: [volsync.backube]
    resources: [replicationsources]
    verbs: [list]
  - apiGroups: [barmancloud.cnpg.io]
    resources: [objectstores]
    verbs: [list]
---
# Source: chatelaine/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: chatelaine
  labels:
    app.kubernetes.io/name: chatelaine
    app.kubernetes.io/instance: chatelaine
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: chatelaine
subjects:
  - kind: ServiceAccount
    name: chatelaine
    namespace: chatelaine
---
# Source: chatelaine/templates/rbac.yaml
# The bot stores its journals and locks in Leases.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: chatelaine
  namespace: chatelaine
  labels:
    app.kubernetes.io/name: chatelaine
    app.kubernetes.io/instance: chatelaine
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, list, watch, create, update, patch, delete]
---
# Source: chatelaine/templates/snapshots/asked-by-chatelaine.yaml
# Lets the bot list and create Jobs in this namespace. A Job could run anything with any volume, so
# snapshot-job-only.yaml allows only exact copies of the CronJob's Job. The bot can't change or delete Jobs. Its read
# access to CronJobs is in rbac.yaml.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: chatelaine-snapshots
  namespace: vault-snapshots
  labels:
    app.kubernetes.io/name: chatelaine
    app.kubernetes.io/instance: chatelaine
rules:
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [get, list, create]
---
# Source: chatelaine/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: chatelaine
  namespace: chatelaine
  labels:
    app.kubernetes.io/name: chatelaine
    app.kubernetes.io/instance: chatelaine
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: chatelaine
subjects:
  - kind: ServiceAccount
    name: chatelaine
    namespace: chatelaine
---
# Source: chatelaine/templates/snapshots/asked-by-chatelaine.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: chatelaine-snapshots
  namespace: vault-snapshots
  labels:
    app.kubernetes.io/name: chatelaine
    app.kubernetes.io/instance: chatelaine
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: chatelaine-snapshots
subjects:
  - kind: ServiceAccount
    name: chatelaine
    namespace: chatelaine
---
# Source: chatelaine/templates/deployment.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: chatelaine
  namespace: chatelaine
  labels:
    app.kubernetes.io/name: chatelaine
    app.kubernetes.io/instance: chatelaine
spec:
  # Any pod can receive a request. Leases ensure that only one pod works on it.
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: chatelaine
      app.kubernetes.io/instance: chatelaine
  strategy:
    rollingUpdate:
      maxUnavailable: 0
  template:
    metadata:
      labels:
        app.kubernetes.io/name: chatelaine
        app.kubernetes.io/instance: chatelaine
      annotations:
        # The bot only reads its configuration at startup. This checksum restarts it when the configuration changes.
        checksum/config: 2f768533677390bb395e91fa859005f8487f7d5176ad0ca25c801a024a005950
    spec:
      serviceAccountName: chatelaine
      automountServiceAccountToken: true
      enableServiceLinks: false
      # Gives the bot time to finish the current step and release its Leases.
      terminationGracePeriodSeconds: 30
      securityContext:
        fsGroup: 65532
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: chatelaine
              app.kubernetes.io/instance: chatelaine
      containers:
        - name: chatelaine
          image: "chatelaine:0.11.0"
          imagePullPolicy: IfNotPresent
          args: [--config, /etc/chatelaine/chatelaine.yaml]
          ports:
            - name: http
              containerPort: 8080
          startupProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 2
            failureThreshold: 60
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 10
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 10
            failureThreshold: 6
          resources:
            limits:
              memory: 384Mi
            requests:
              cpu: 25m
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          volumeMounts:
            - { name: config, mountPath: /etc/chatelaine, readOnly: true }
            - { name: slack, mountPath: /var/run/secrets/slack, readOnly: true }
            - { name: signing, mountPath: /var/run/secrets/signing, readOnly: true }
            - { name: git, mountPath: /var/run/secrets/git, readOnly: true }
            - { name: alertmanager, mountPath: /var/run/secrets/alertmanager, readOnly: true }
            - { name: vault-token, mountPath: /var/run/secrets/vault, readOnly: true }
      volumes:
        - name: config
          configMap:
            name: chatelaine
        # The tokens are mounted because the bot has no permission to read Secrets. Keep them in Git with SOPS, so that the
        # bot can start while Vault is sealed. The volume is optional because the bot reports missing tokens itself.
        - name: slack
          secret:
            secretName: chatelaine-tokens
            optional: true
            items:
              - { key: bot-token, path: bot-token }
              - { key: app-token, path: app-token }
              - { key: slack-signing-secret, path: signing-secret }
        # The keys that the bot signs its Lease records with. Never grant read access to this Secret to the bot, or to
        # anyone who can write Leases in this namespace.
        - name: signing
          secret:
            secretName: chatelaine-tokens
            optional: true
            items:
              - { key: signing-keys, path: bot }
              - { key: terminal-keys, path: terminal }
              - { key: agent-keys, path: agent }
        - name: git
          secret:
            secretName: chatelaine-tokens
            optional: true
            items:
              - { key: git-token, path: token }
              - { key: git-app-key, path: app.pem }
              - { key: git-webhook-secret, path: webhook-secret }
        - name: alertmanager
          secret:
            secretName: chatelaine-tokens
            optional: true
            items:
              - { key: alertmanager-authorization, path: authorization }
        # The token that the bot logs in to Vault with. It is only valid for Vault, and expires after ten minutes.
        - name: vault-token
          projected:
            sources:
              - serviceAccountToken:
                  path: token
                  audience: vault
                  expirationSeconds: 600
---
# Source: chatelaine/templates/snapshots/cron-job.yaml
# Takes Raft snapshots. The bot monitors its Jobs, and takes snapshots on demand by creating a copy of jobTemplate.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: vault-snapshots
  namespace: vault-snapshots
  labels:
    app.kubernetes.io/name: vault-snapshots
spec:
  schedule: "17 */6 * * *"
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  startingDeadlineSeconds: 3600
  successfulJobsHistoryLimit: 3
  failedJobsHistoryLimit: 3
  jobTemplate:
    metadata:
      labels:
        app.kubernetes.io/name: vault-snapshots
    spec:
      backoffLimit: 2
      activeDeadlineSeconds: 900
      template:
        metadata:
          labels:
            app.kubernetes.io/name: vault-snapshots
        spec:
          serviceAccountName: vault-snapshots
          automountServiceAccountToken: false
          enableServiceLinks: false
          restartPolicy: Never
          securityContext:
            fsGroup: 65534
            fsGroupChangePolicy: OnRootMismatch
            runAsGroup: 65534
            runAsNonRoot: true
            runAsUser: 65534
            seccompProfile:
              type: RuntimeDefault
          containers:
            - name: take-snapshot
              image: openbao/openbao:2.7.3@sha256:ba4b133eb9586630024e71a617e66f37f29cc3534cdd46a6233e098ceded8dc9
              command: [sh, /scripts/take-snapshot.sh]
              env:
                - { name: ADDRESS, value: http://vault-active.security.svc:8200 }
                - { name: BAO, value: bao }
                - { name: ROLE, value: vault-snapshots }
                - { name: FOLDER, value: /snapshots }
                - { name: KEEP_COUNT, value: "20" }
                - { name: KEEP_DAYS, value: "14" }
                # The root file system is read-only.
                - { name: HOME, value: /tmp }
              resources:
                limits:
                  memory: 256Mi
                requests:
                  cpu: 25m
                  memory: 64Mi
              securityContext:
                allowPrivilegeEscalation: false
                capabilities:
                  drop:
                  - ALL
                readOnlyRootFilesystem: true
              volumeMounts:
                - { name: scripts, mountPath: /scripts, readOnly: true }
                - { name: snapshots, mountPath: /snapshots }
                - { name: tmp, mountPath: /tmp }
                - { name: vault-token, mountPath: /var/run/secrets/vault, readOnly: true }
          volumes:
            - name: scripts
              configMap:
                name: vault-snapshots
            - name: snapshots
              persistentVolumeClaim:
                claimName: vault-snapshots
            - name: tmp
              emptyDir:
                medium: Memory
                sizeLimit: 64Mi
            # The token for logging in to Vault. It is valid only for Vault, and expires after ten minutes.
            - name: vault-token
              projected:
                sources:
                  - serviceAccountToken:
                      path: token
                      audience: vault
                      expirationSeconds: 600
---
# Source: chatelaine/templates/annotations-only.yaml
# Limits the bot's `patch` permission. Without this policy, the bot could add any Secret to a Deployment, point an
# ExternalSecret at any Vault path, or make a store send its token to another server.
#
# The bot can change only these fields:
# - ExternalSecret: the `force-sync` annotation. External Secrets copies annotations to the Secret, so no others are
#   allowed.
# - SecretStore, ClusterSecretStore: the `chatelaine.dev/look-again` annotation, which triggers a revalidation.
# - Kustomization, GitRepository: the `reconcile.fluxcd.io/requestedAt` annotation, like `flux reconcile`.
# - Application, ApplicationSet: Argo CD's refresh annotation. An Application has no status subresource, so `patch`
#   would otherwise reach its spec, its status, and the `operation` field that starts a sync.
# - Certificate status: the Issuing condition, like `cmctl renew`. Other status fields select the next private key.
# - Workloads: the `chatelaine.dev/restarted-by` annotation in the pod template, which restarts the pods.
# - Argo Rollout: `spec.restartAt`, like `kubectl argo rollouts restart`.
#
# A denial returns HTTP 422, whereas missing RBAC returns 403. The bot checks that the policy is enforced by dry-running
# a forbidden change, and doesn't restart or sync anything unless it gets a 422.
# The rules iterate over all keys, so they also cover fields that Kubernetes adds later. If a mutating webhook changes
# these objects, exclude the bot's requests from it. Otherwise, the policy denies them.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: chatelaine-annotations-only
  labels:
    app.kubernetes.io/name: chatelaine
    app.kubernetes.io/instance: chatelaine
spec:
  # Deny the request if the policy can't be evaluated. This affects only the bot.
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [external-secrets.io]
        apiVersions: ['*']
        operations: ['*']
        resources: ['*/*']
      - apiGroups: [apps, argoproj.io]
        apiVersions: ['*']
        operations: ['*']
        resources: ['*/*']
      - apiGroups: [kustomize.toolkit.fluxcd.io, source.toolkit.fluxcd.io]
        apiVersions: ['*']
        operations: ['*']
        resources: ['*/*']
      - apiGroups: [cert-manager.io]
        apiVersions: ['*']
        operations: ['*']
        resources: ['*/*']
  matchConditions:
    - name: asked-by-chatelaine
      expression: request.userInfo.username == 'system:serviceaccount:chatelaine:chatelaine'
  variables:
    - name: isSecret
      expression: request.resource.resource == 'externalsecrets'
    - name: isStore
      expression: request.resource.resource in ['secretstores', 'clustersecretstores']
    - name: isFlux
      expression: request.resource.resource in ['kustomizations', 'gitrepositories']
    - name: isRollout
      expression: request.resource.resource == 'rollouts'
    - name: isArgo
      expression: request.resource.resource in ['applications', 'applicationsets']
    # Excludes subresources (scale, status), creation and all other kinds.
    - name: isUpdate
      expression: >-
        request.operation == 'UPDATE' && (!has(request.subResource) || request.subResource == '') &&
        (variables.isSecret || variables.isStore || variables.isFlux || variables.isArgo ||
        request.resource.resource in ['deployments', 'statefulsets', 'daemonsets', 'rollouts'])
    # The only allowed subresource. A status update can't change the metadata or spec.
    - name: isRenewal
      expression: >-
        request.operation == 'UPDATE' && has(request.subResource) && request.subResource == 'status' &&
        request.resource.resource == 'certificates'
    # The API server maintains a DaemonSet's template generation in an annotation, and ignores the value in a request.
    - name: mayAnnotate
      expression: >-
        variables.isSecret ? ['force-sync'] :
        variables.isStore ? ['chatelaine.dev/look-again'] :
        variables.isFlux ? ['reconcile.fluxcd.io/requestedAt'] :
        request.resource.resource == 'applications' ? ['argocd.argoproj.io/refresh', 'argocd.argoproj.io/hydrate'] :
        request.resource.resource == 'applicationsets' ? ['argocd.argoproj.io/application-set-refresh'] :
        request.resource.resource == 'daemonsets' ? ['deprecated.daemonset.template.generation'] : []
    - name: now
      expression: 'variables.isUpdate && has(object.metadata.annotations) ? dyn(object.metadata.annotations) : dyn({})'
    - name: before
      expression: >-
        variables.isUpdate && has(oldObject.metadata.annotations) ? dyn(oldObject.metadata.annotations) : dyn({})
    - name: isWorkload
      expression: variables.isUpdate && request.resource.group == 'apps'
    - name: template
      expression: 'variables.isWorkload ? dyn(object.spec.template) : dyn({})'
    - name: templateBefore
      expression: 'variables.isWorkload ? dyn(oldObject.spec.template) : dyn({})'
    - name: templateMetadata
      expression: 'has(variables.template.metadata) ? variables.template.metadata : dyn({})'
    - name: templateMetadataBefore
      expression: 'has(variables.templateBefore.metadata) ? variables.templateBefore.metadata : dyn({})'
    - name: templateNow
      expression: 'has(variables.templateMetadata.annotations) ? variables.templateMetadata.annotations : dyn({})'
    - name: templateNowBefore
      expression: >-
        has(variables.templateMetadataBefore.annotations) ? variables.templateMetadataBefore.annotations : dyn({})
    - name: status
      expression: 'variables.isRenewal && has(object.status) ? dyn(object.status) : dyn({})'
    - name: statusBefore
      expression: 'variables.isRenewal && has(oldObject.status) ? dyn(oldObject.status) : dyn({})'
    - name: conditions
      expression: 'has(variables.status.conditions) ? variables.status.conditions : dyn([])'
    - name: conditionsBefore
      expression: 'has(variables.statusBefore.conditions) ? variables.statusBefore.conditions : dyn([])'
  validations:
    - expression: variables.isUpdate || variables.isRenewal
      message: chatelaine may only annotate existing ExternalSecrets, secret stores, workloads and GitOps objects, and renew Certificates
    - expression: >-
        variables.now.all(k, k in variables.mayAnnotate || (k in variables.before && variables.now[k] == variables.before[k])) &&
        variables.before.all(k, k in variables.mayAnnotate || k in variables.now)
      message: chatelaine may only change the annotations force-sync on ExternalSecrets, chatelaine.dev/look-again on secret stores, and the reconcile or refresh annotation on GitOps objects
    # The API server changes the first three fields on every update.
    - expression: >-
        !variables.isUpdate ||
        (dyn(object.metadata).all(k, k in ['managedFields', 'resourceVersion', 'generation', 'annotations'] ||
        (k in dyn(oldObject.metadata) && dyn(object.metadata)[k] == dyn(oldObject.metadata)[k])) &&
        dyn(oldObject.metadata).all(k, k in ['managedFields', 'annotations'] || k in dyn(object.metadata)))
      message: chatelaine may not change labels, owners, finalizers or other metadata
    - expression: '!variables.isUpdate || !variables.isSecret || object.spec == oldObject.spec'
      message: chatelaine may not change the spec of an ExternalSecret
    - expression: '!variables.isUpdate || !variables.isStore || object.spec == oldObject.spec'
      message: chatelaine may not change the spec of a secret store
    - expression: '!variables.isUpdate || !variables.isFlux || object.spec == oldObject.spec'
      message: chatelaine may not change the spec of a Flux object
    - expression: >-
        !variables.isUpdate || !variables.isArgo ||
        (dyn(object).all(k, k == 'metadata' || (k in dyn(oldObject) && dyn(object)[k] == dyn(oldObject)[k])) &&
        dyn(oldObject).all(k, k in dyn(object)))
      message: chatelaine may not change the spec, operation or status of an Argo CD object
    - expression: >-
        variables.status.all(k, k == 'conditions' ||
        (k in variables.statusBefore && variables.status[k] == variables.statusBefore[k])) &&
        variables.statusBefore.all(k, k == 'conditions' || k in variables.status)
      message: chatelaine may only change the conditions in a Certificate's status
    - expression: >-
        variables.conditions.filter(c, c.type != 'Issuing') == variables.conditionsBefore.filter(c, c.type != 'Issuing') &&
        variables.conditions.all(c, c.type != 'Issuing' || c in variables.conditionsBefore ||
        (c.status == 'True' && c.reason == 'ManuallyTriggered')) &&
        variables.conditionsBefore.all(c, c.type != 'Issuing' || variables.conditions.exists(d, d.type == 'Issuing'))
      message: chatelaine may only set the Issuing condition of a Certificate, to trigger a renewal
    - expression: >-
        !variables.isWorkload ||
        (dyn(object.spec).all(k, k == 'template' ||
        (k in dyn(oldObject.spec) && dyn(object.spec)[k] == dyn(oldObject.spec)[k])) &&
        dyn(oldObject.spec).all(k, k in dyn(object.spec)))
      message: chatelaine may not change the spec of a workload
    - expression: >-
        !variables.isUpdate || !variables.isRollout ||
        (dyn(object.spec).all(k, k == 'restartAt' ||
        (k in dyn(oldObject.spec) && dyn(object.spec)[k] == dyn(oldObject.spec)[k])) &&
        dyn(oldObject.spec).all(k, k in dyn(object.spec)))
      message: chatelaine may only change spec.restartAt of a Rollout
    - expression: >-
        variables.template.all(k, k == 'metadata' ||
        (k in variables.templateBefore && variables.template[k] == variables.templateBefore[k])) &&
        variables.templateBefore.all(k, k == 'metadata' || k in variables.template)
      message: chatelaine may not change the pod spec of a workload
    - expression: >-
        variables.templateMetadata.all(k, k == 'annotations' ||
        (k in variables.templateMetadataBefore && variables.templateMetadata[k] == variables.templateMetadataBefore[k])) &&
        variables.templateMetadataBefore.all(k, k == 'annotations' || k in variables.templateMetadata)
      message: chatelaine may not change the metadata of a pod template
    - expression: >-
        variables.templateNow.all(k, k == 'chatelaine.dev/restarted-by' ||
        (k in variables.templateNowBefore && variables.templateNow[k] == variables.templateNowBefore[k])) &&
        variables.templateNowBefore.all(k, k == 'chatelaine.dev/restarted-by' || k in variables.templateNow)
      message: chatelaine may only change the chatelaine.dev/restarted-by annotation of a pod template
---
# Source: chatelaine/templates/idle-policy.yaml
# This policy and its binding match no request, and stay when the chart is uninstalled. The policies on Jobs take a
# CronJob as their parameter. Once no binding uses that kind, the API server stops updating its copies of CronJobs until
# it restarts, and would deny the bot's Jobs after a reinstall: https://github.com/kubernetes/kubernetes/issues/130887
# The name differs for each release, because Helm refuses to install over an object that another release has left.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: chatelaine-idle-dc432167
  labels:
    app.kubernetes.io/name: chatelaine
    app.kubernetes.io/instance: chatelaine
  annotations:
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    argocd.argoproj.io/compare-options: IgnoreExtraneous
spec:
  failurePolicy: Ignore
  paramKind:
    apiVersion: batch/v1
    kind: CronJob
  matchConstraints:
    resourceRules:
      - { apiGroups: [chatelaine.dev], apiVersions: [v1], operations: [CREATE], resources: [nothing] }
  validations:
    - expression: 'true'
---
# Source: chatelaine/templates/snapshots/snapshot-job-only.yaml
# Lets the bot create only one kind of Job: an exact copy of the snapshot CronJob's jobTemplate, in the same namespace
# and owned by the CronJob. The CronJob is the policy's parameter. If it doesn't exist, all new Jobs in that
# namespace are denied.
#
# Before admission, the API server adds a selector, four pod labels and the defaults listed below. The rules iterate
# over all keys, so they deny fields that Kubernetes adds later. If a mutating webhook changes Jobs, exclude this
# namespace from it. Otherwise, the policy denies the bot's Jobs.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: chatelaine-snapshot-job-only
  labels:
    app.kubernetes.io/name: chatelaine
    app.kubernetes.io/instance: chatelaine
spec:
  # Deny the request if the policy can't be evaluated. This affects only the bot.
  failurePolicy: Fail
  paramKind:
    apiVersion: batch/v1
    kind: CronJob
  matchConstraints:
    resourceRules:
      - apiGroups: [batch]
        apiVersions: ['*']
        operations: ['*']
        resources: ['*/*']
  matchConditions:
    - name: asked-by-chatelaine
      expression: request.userInfo.username == 'system:serviceaccount:chatelaine:chatelaine'
  variables:
    - name: isNewJob
      expression: >-
        request.operation == 'CREATE' && request.resource.resource == 'jobs' &&
        (!has(request.subResource) || request.subResource == '')
    - name: wanted
      expression: dyn(params.spec.jobTemplate)
    - name: wantedMetadata
      expression: 'has(variables.wanted.metadata) ? variables.wanted.metadata : dyn({})'
    - name: metadata
      expression: 'variables.isNewJob ? dyn(object.metadata) : dyn({})'
    - name: spec
      expression: 'variables.isNewJob ? dyn(object.spec) : dyn({})'
    - name: pods
      expression: 'variables.isNewJob ? dyn(object.spec.template) : dyn({})'
    - name: podMetadata
      expression: 'has(variables.pods.metadata) ? variables.pods.metadata : dyn({})'
    - name: podLabels
      expression: 'has(variables.podMetadata.labels) ? variables.podMetadata.labels : dyn({})'
    - name: wantedPodMetadata
      expression: 'has(variables.wanted.spec.template.metadata) ? variables.wanted.spec.template.metadata : dyn({})'
    - name: wantedPodLabels
      expression: 'has(variables.wantedPodMetadata.labels) ? variables.wantedPodMetadata.labels : dyn({})'
    # The labels that the API server derives from the Job's UID and name.
    - name: ownLabels
      expression: >-
        variables.isNewJob ? dyn({
        'batch.kubernetes.io/controller-uid': object.metadata.uid, 'controller-uid': object.metadata.uid,
        'batch.kubernetes.io/job-name': object.metadata.name, 'job-name': object.metadata.name}) : dyn({})
    - name: defaults
      expression: >-
        dyn({'parallelism': dyn(1), 'completions': dyn(1), 'completionMode': dyn('NonIndexed'),
        'backoffLimit': dyn(6), 'suspend': dyn(false), 'manualSelector': dyn(false),
        'podReplacementPolicy': dyn('TerminatingOrFailed')})
  validations:
    - expression: variables.isNewJob
      message: chatelaine may only create Jobs, and may not change or delete Jobs or CronJobs
    - expression: >-
        !variables.isNewJob || (object.metadata.namespace == params.metadata.namespace &&
        object.metadata.name.matches('^' + params.metadata.name + '-asked-[a-z0-9]{8,24}$'))
      message: chatelaine may only create a Job in the namespace of the snapshot CronJob, with the required name prefix
    - expression: >-
        !variables.isNewJob || (variables.metadata.all(k, k in ['name', 'namespace', 'uid', 'creationTimestamp',
        'generation', 'managedFields', 'labels', 'annotations', 'ownerReferences']) &&
        (has(variables.metadata.labels) ? variables.metadata.labels : dyn({})) ==
        (has(variables.wantedMetadata.labels) ? variables.wantedMetadata.labels : dyn({})) &&
        (has(variables.metadata.annotations) ? variables.metadata.annotations : dyn({})) ==
        (has(variables.wantedMetadata.annotations) ? variables.wantedMetadata.annotations : dyn({})))
      message: the Job metadata must match the CronJob's jobTemplate
    - expression: >-
        !variables.isNewJob || (has(object.metadata.ownerReferences) &&
        dyn(object.metadata.ownerReferences) == dyn([{'apiVersion': dyn('batch/v1'), 'kind': dyn('CronJob'),
        'name': dyn(params.metadata.name), 'uid': dyn(params.metadata.uid), 'controller': dyn(true)}]))
      message: the snapshot CronJob must be the only owner of the Job
    - expression: >-
        !variables.isNewJob || (variables.spec.all(k, k in ['template', 'selector'] ||
        (k in variables.wanted.spec ? variables.spec[k] == variables.wanted.spec[k] :
        k in variables.defaults && variables.spec[k] == variables.defaults[k])) &&
        variables.wanted.spec.all(k, k in variables.spec))
      message: the Job spec must match the CronJob's jobTemplate
    - expression: >-
        !variables.isNewJob || (has(object.spec.selector) &&
        dyn(object.spec.selector) == dyn({'matchLabels':
        {'batch.kubernetes.io/controller-uid': object.metadata.uid}}))
      message: the Job selector must only match its own pods
    - expression: '!variables.isNewJob || variables.pods.spec == variables.wanted.spec.template.spec'
      message: the pod spec must match the CronJob's jobTemplate
    - expression: >-
        !variables.isNewJob || (variables.pods.all(k, k in ['metadata', 'spec']) &&
        variables.podMetadata.all(k, k in ['labels', 'creationTimestamp'] ||
        (k in variables.wantedPodMetadata && variables.podMetadata[k] == variables.wantedPodMetadata[k])) &&
        variables.wantedPodMetadata.all(k, k in ['labels', 'creationTimestamp'] || k in variables.podMetadata) &&
        variables.podLabels.all(k, k in variables.ownLabels ? variables.podLabels[k] == variables.ownLabels[k] :
        k in variables.wantedPodLabels && variables.podLabels[k] == variables.wantedPodLabels[k]) &&
        variables.wantedPodLabels.all(k, k in variables.podLabels))
      message: the pod metadata must match the CronJob's jobTemplate
---
# Source: chatelaine/templates/annotations-only.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: chatelaine-annotations-only
  labels:
    app.kubernetes.io/name: chatelaine
    app.kubernetes.io/instance: chatelaine
spec:
  policyName: chatelaine-annotations-only
  validationActions: [Deny]
---
# Source: chatelaine/templates/idle-policy.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: chatelaine-idle-dc432167
  labels:
    app.kubernetes.io/name: chatelaine
    app.kubernetes.io/instance: chatelaine
  annotations:
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    argocd.argoproj.io/compare-options: IgnoreExtraneous
spec:
  policyName: chatelaine-idle-dc432167
  paramRef:
    name: nothing
    parameterNotFoundAction: Allow
  validationActions: [Audit]
---
# Source: chatelaine/templates/snapshots/snapshot-job-only.yaml
# The API server looks up the CronJob before it checks who made the request. With Deny, a missing CronJob would
# therefore block everyone's Jobs and CronJobs in the whole cluster.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: chatelaine-snapshot-job-only
  labels:
    app.kubernetes.io/name: chatelaine
    app.kubernetes.io/instance: chatelaine
spec:
  policyName: chatelaine-snapshot-job-only
  paramRef:
    name: vault-snapshots
    namespace: vault-snapshots
    parameterNotFoundAction: Allow
  validationActions: [Deny]
---
# Source: chatelaine/templates/snapshots/snapshot-job-only.yaml
# While the CronJob is missing, this denies all new Jobs in its namespace.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: chatelaine-snapshot-job-only-strict
  labels:
    app.kubernetes.io/name: chatelaine
    app.kubernetes.io/instance: chatelaine
spec:
  policyName: chatelaine-snapshot-job-only
  paramRef:
    name: vault-snapshots
    namespace: vault-snapshots
    parameterNotFoundAction: Deny
  matchResources:
    namespaceSelector:
      matchExpressions:
        - { key: kubernetes.io/metadata.name, operator: In, values: [vault-snapshots] }
    resourceRules:
      - { apiGroups: [batch], apiVersions: ['*'], operations: [CREATE], resources: [jobs] }
  validationActions: [Deny]
