# The chart with the values of flux/app/helmrelease.yaml, for the tests and for clusters without Helm. Not to be edited:
# docs/testing.md has how it is made.
---
# Source: chatelaine/templates/snapshots/namespace.yaml
# A namespace of its own, with no Secret in it: whoever could make a pod here finds none to mount. The quota
# bounds how many Jobs there are, and so how often anybody can have a snapshot taken before old Jobs are gone.
apiVersion: v1
kind: Namespace
metadata:
  name: vault-snapshots
  annotations:
    # With it would go the volume: snapshots outlive the bot.
    helm.sh/resource-policy: keep
  labels:
    app.kubernetes.io/name: vault-snapshots
    pod-security.kubernetes.io/enforce: restricted
---
# Source: chatelaine/templates/network-policy.yaml
# In: its health, and what the configuration opens to the outside. Out: names, Vault, the Git host, the API server, and
# HTTPS (Slack has no fixed addresses; narrow it where your network plugin knows names).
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
        # The API server's own port, for network plugins that look behind its service.
        - { port: 6443, protocol: TCP }
    - to:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: security
---
# Source: chatelaine/templates/snapshots/network-policy.yaml
# In: nothing. Out: names, and Vault. The volume is the node's to mount.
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
              kubernetes.io/metadata.name: security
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
# One replica goes on answering while a node is drained; an operation that was under way is taken over by it.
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
# Vault's role for the bot names this account and its namespace.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: chatelaine
  namespace: chatelaine
  labels:
    app.kubernetes.io/name: chatelaine
    app.kubernetes.io/instance: chatelaine
# Only the Deployment asks for a token, so that another pod under this account has none by default.
automountServiceAccountToken: false
---
# Source: chatelaine/templates/snapshots/service-account.yaml
# A Raft snapshot is every secret, as ciphertext: it has an identity of its own, which can do nothing else. The
# name is part of the role in Vault (vault/setup.sh).
apiVersion: v1
kind: ServiceAccount
metadata:
  name: vault-snapshots
  namespace: vault-snapshots
  labels:
    app.kubernetes.io/name: vault-snapshots
# No right in the cluster, and no token for it: the CronJob asks for one that is good for Vault only.
automountServiceAccountToken: false
---
# Source: chatelaine/templates/config.yaml
# The bot's configuration. Nothing in it is secret: tokens are read from the files that it names.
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
      - read
      - rotate
      - set
      - sync
      - policy
      - inspect
      - freeze
      - thaw
      - snapshot
      - confirm
      - propose
      - lease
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
      shareHolders:
      - platform-admins
      snapshots:
        maxAgeHours: 13
    signing:
      terminalKeys:
        file: /var/run/secrets/signing/terminal
    slack:
      appToken:
        file: /var/run/secrets/slack/app-token
      botToken:
        file: /var/run/secrets/slack/bot-token
    vault:
      address: http://vault.security.svc:8200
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
    # Takes one Raft snapshot, looks whether it is whole, and only then lets old ones go. Ends with an error where
    # anything is wrong: a Job that succeeded stands for a snapshot that can be read.
    #   ADDRESS     of the active replica: a standby has no snapshot to give
    #   FOLDER      on a volume outside Vault's own
    #   KEEP_COUNT  the newest so many stay, however old they are
    #   KEEP_DAYS   and all that are younger, however many they are: nobody pushes good ones out by asking often
    #   BAO=vault   for HashiCorp Vault
    set -eu
    umask 077
    bao=${BAO:-bao}
    jwt=${JWT_FILE:-/var/run/secrets/vault/token}
    export BAO_ADDR="$ADDRESS" VAULT_ADDR="$ADDRESS"
    
    # The tokens are in no argument list: one is read from its file, the other stays in the environment.
    token=$("$bao" write -field=token auth/kubernetes/login role="${ROLE:-vault-snapshots}" jwt=@"$jwt")
    export BAO_TOKEN="$token" VAULT_TOKEN="$token"
    
    # What a run that was killed left behind.
    find "$FOLDER" -maxdepth 1 -name '*.partial' -mtime +0 -exec rm -f {} +
    
    # A full volume is told of while there is still room for one; nothing is deleted to make some.
    newest=$(find "$FOLDER" -maxdepth 1 -name 'vault-*.snap' | sort | tail -n 1)
    if [ -n "$newest" ]; then
      need=$(($(wc -c < "$newest") / 512 + 1))
      free=$(df -Pk "$FOLDER" | awk 'NR == 2 { print $4 }')
      [ "$free" -gt "$need" ] || { echo "the volume has $free KiB left, and a snapshot may need $need" >&2; exit 1; }
    fi
    
    name=vault-$(date -u +%Y%m%dT%H%M%SZ)-${HOSTNAME:-manual}-$$.snap
    partial=$FOLDER/$name.partial
    "$bao" operator raft snapshot save "$partial"
    
    # A snapshot is a packed archive that holds the sums of its own parts.
    sums=$(tar -xzOf "$partial" SHA256SUMS)
    for part in meta.json state.bin; do
      want=$(echo "$sums" | awk -v part="$part" '$2 == part { print $1 }')
      have=$(tar -xzOf "$partial" "$part" | sha256sum | awk '{ print $1 }')
      [ -n "$want" ] && [ "$want" = "$have" ] || { echo "the snapshot is not whole: $part" >&2; exit 1; }
    done
    
    # On the volume for good before it has its name, and before anything older goes.
    sync
    mv "$partial" "$FOLDER/$name"
    echo "took $name, $(wc -c < "$FOLDER/$name") bytes"
    
    find "$FOLDER" -maxdepth 1 -name 'vault-*.snap' | sort -r | tail -n +"$((KEEP_COUNT + 1))" |
      while read -r old; do
        find "$old" -mtime +"$((KEEP_DAYS - 1))" -exec rm -f {} \; -exec echo "let go of" {} \;
      done
---
# Source: chatelaine/templates/snapshots/volume.yaml
# Outside Vault's own volumes and the machines that hold them: a snapshot on the disk that was lost is lost with it.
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
# What the bot may do. There is no verb on secrets, on pods/exec, on serviceaccounts/token, on roles or on
# impersonation here, and there must never be one. `patch` alone would be enough to have a Secret handed to
# it (an envFrom, another remoteRef), so annotations-only.yaml narrows every `patch` below to annotations,
# and that of certificates/status to one condition. Rights on kinds that a cluster does not have do nothing.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: chatelaine
  labels:
    app.kubernetes.io/name: chatelaine
    app.kubernetes.io/instance: chatelaine
rules:
  # Which ExternalSecrets read a path, whether they are in sync, and the annotation that has them sync now.
  - apiGroups: [external-secrets.io]
    resources: [externalsecrets]
    verbs: [get, list, watch, patch]
  # Which stores point at our mount, and the annotation that has External Secrets look at one again after an unseal.
  - apiGroups: [external-secrets.io]
    resources: [secretstores, clustersecretstores]
    verbs: [get, list, watch, patch]
  - apiGroups: [external-secrets.io]
    resources: [clusterexternalsecrets]
    verbs: [get, list, watch]
  # Which workloads use a Secret, and the annotation that restarts them.
  - apiGroups: [apps]
    resources: [deployments, statefulsets, daemonsets]
    verbs: [get, list, watch, patch]
  # Reported only: a CronJob reads its Secrets at its next run.
  - apiGroups: [batch]
    resources: [cronjobs]
    verbs: [get, list, watch]
  # A ServiceAccount can name image pull Secrets. Its tokens are another resource, which is not given.
  - apiGroups: ['']
    resources: [serviceaccounts]
    verbs: [get, list, watch]
  # A failure of External Secrets that repeats leaves the status as it is: only its events tell of it.
  - apiGroups: ['']
    resources: [events]
    verbs: [list]
  # What Flux applies from where, and the annotation that has it reconcile now.
  - apiGroups: [kustomize.toolkit.fluxcd.io]
    resources: [kustomizations]
    verbs: [get, list, watch, patch]
  - apiGroups: [source.toolkit.fluxcd.io]
    resources: [gitrepositories]
    verbs: [get, list, watch, patch]
  # Which releases take values from a Secret, and whether they have the new ones. Flux upgrades them by itself.
  - apiGroups: [helm.toolkit.fluxcd.io]
    resources: [helmreleases]
    verbs: [get, list, watch]
  # How certificates stand, why one is not issued, and the condition that has one issued again.
  - apiGroups: [cert-manager.io]
    resources: [certificates, certificaterequests, issuers, clusterissuers]
    verbs: [get, list]
  # Which databases set a password from a Secret, and whether they have. None of these objects holds a password.
  - apiGroups: [postgresql.cnpg.io]
    resources: [clusters, databaseroles]
    verbs: [get, list]
  - apiGroups: [k8s.mariadb.com]
    resources: [users]
    verbs: [get, list]
  - apiGroups: [rabbitmq.com]
    resources: [users]
    verbs: [get, list]
  # Which users Vault makes for an app at each read. It names a path of Vault, and holds no password.
  - apiGroups: [generators.external-secrets.io]
    resources: [vaultdynamicsecrets]
    verbs: [get, list, watch]
  - apiGroups: [cert-manager.io]
    resources: [certificates/status]
    verbs: [patch]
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
# Journals and locks.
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
# Lets Chatelaine see the Jobs of this namespace, and make one. Whoever may make a Job could have it run anything under
# any account here, with any volume: snapshot-job-only.yaml narrows the `create` to a copy of the CronJob's Job. It
# may change and delete none, and its right to look at CronJobs is in rbac.yaml.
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
  # Any replica answers any request; Leases decide which one works on it.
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
        # Read at the start only, so a changed configuration restarts the bot.
        checksum/config: 173eabd21e38373bb32b2d49a2d70db0e0cb2a58472d7ba9a14ef0c1c739391a
    spec:
      serviceAccountName: chatelaine
      automountServiceAccountToken: true
      enableServiceLinks: false
      # Time to finish the step that is being worked on and hand back the Leases.
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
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
          image: "chatelaine:0.2.0"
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
              memory: 256Mi
            requests:
              cpu: 25m
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - { name: config, mountPath: /etc/chatelaine, readOnly: true }
            - { name: slack, mountPath: /var/run/secrets/slack, readOnly: true }
            - { name: signing, mountPath: /var/run/secrets/signing, readOnly: true }
            - { name: git, mountPath: /var/run/secrets/git, readOnly: true }
            - { name: vault-token, mountPath: /var/run/secrets/vault, readOnly: true }
      volumes:
        - name: config
          configMap:
            name: chatelaine
        # The kubelet mounts the tokens; the bot itself has no right to read a Secret. They are a bootstrap secret (SOPS in
        # Git), so that the bot starts while Vault is sealed. What is missing it says itself, so nothing here is required.
        - name: slack
          secret:
            secretName: chatelaine-tokens
            optional: true
            items:
              - { key: bot-token, path: bot-token }
              - { key: app-token, path: app-token }
              - { key: slack-signing-secret, path: signing-secret }
        # What it signs its work in Leases with, so that it knows it again. Never give the bot, or whoever may write Leases
        # here, a right to read this Secret.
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
        # What it logs in to Vault with: good for Vault only, and for ten minutes.
        - name: vault-token
          projected:
            sources:
              - serviceAccountToken:
                  path: token
                  audience: vault
                  expirationSeconds: 600
---
# Source: chatelaine/templates/snapshots/cron-job.yaml
# Takes Raft snapshots. Chatelaine sees that its Jobs end well, and asks for one by a Job that is an
# exact copy of jobTemplate, which snapshot-job-only.yaml holds it to.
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
            runAsNonRoot: true
            runAsUser: 65534
            runAsGroup: 65534
            fsGroup: 65534
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile:
              type: RuntimeDefault
          containers:
            - name: take-snapshot
              image: openbao/openbao:2.4.4@sha256:595c83b42614a4d2b044608e4593c05b019c5db25bc9c185d8fff3ac96c03ddd
              command: [sh, /scripts/take-snapshot.sh]
              env:
                - { name: ADDRESS, value: http://vault-active.security.svc:8200 }
                - { name: BAO, value: bao }
                - { name: ROLE, value: vault-snapshots }
                - { name: FOLDER, value: /snapshots }
                - { name: KEEP_COUNT, value: "20" }
                - { name: KEEP_DAYS, value: "14" }
                # The only place that it may write besides the volume.
                - { name: HOME, value: /tmp }
              resources:
                requests: { cpu: 25m, memory: 64Mi }
                limits: { memory: 256Mi }
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities:
                  drop: [ALL]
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
            # What it logs in to Vault with: good for Vault only, and for ten minutes.
            - name: vault-token
              projected:
                sources:
                  - serviceAccountToken:
                      path: token
                      audience: vault
                      expirationSeconds: 600
---
# Source: chatelaine/templates/annotations-only.yaml
# Narrows the bot's `patch` to one annotation a kind, and of a Certificate's status to one condition. Without it, whoever may patch a Deployment can add an
# envFrom of any Secret, whoever may patch an ExternalSecret can point it at any path of Vault, and whoever may
# patch a store can have External Secrets log in elsewhere with its own token.
#
# - On an ExternalSecret: `force-sync` alone. External Secrets copies the annotations of an ExternalSecret to
#   the Secret that it makes, so nothing else may be left there.
# - On a SecretStore or ClusterSecretStore: `chatelaine.dev/look-again` alone. A changed annotation has External
#   Secrets look at a store again at once; what the store points at and logs in with stays as it is.
# - On a Kustomization or GitRepository of Flux: `reconcile.fluxcd.io/requestedAt` alone, as `flux reconcile` sets it.
#   What is applied, and from where, stays as it is.
# - On the status of a Certificate: the condition Issuing, set as `cmctl renew` sets it. The rest of the status names
#   the Secret that the next private key is taken from, among others.
# - On a workload: `chatelaine.dev/restarted-by` in the pod template alone; changing it restarts the pods.
#
# A refusal keeps the default reason, Invalid (HTTP 422), where a missing right is 403. The bot tells by it
# whether the policy is in force: it tries, as a dry run, a change that must be refused, and stays off
# restarts and syncs while it is not refused. Fields are compared by walking over the keys, not by a list of
# them, so that a field that Kubernetes adds later is frozen too. A mutating webhook that changes the spec of
# whatever passes would make the bot's own patches be refused: exclude its requests from that webhook.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: chatelaine-annotations-only
  labels:
    app.kubernetes.io/name: chatelaine
    app.kubernetes.io/instance: chatelaine
spec:
  # What can't be judged is refused. It concerns the bot's requests only.
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [external-secrets.io]
        apiVersions: ['*']
        operations: ['*']
        resources: ['*/*']
      - apiGroups: [apps]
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
    # Neither a subresource (scale, status) nor the creation of anything, nor any other kind.
    - name: isUpdate
      expression: >-
        request.operation == 'UPDATE' && (!has(request.subResource) || request.subResource == '') &&
        (variables.isSecret || variables.isStore || variables.isFlux ||
        request.resource.resource in ['deployments', 'statefulsets', 'daemonsets'])
    # The one subresource. A status that changes leaves metadata and spec as they were.
    - name: isRenewal
      expression: >-
        request.operation == 'UPDATE' && has(request.subResource) && request.subResource == 'status' &&
        request.resource.resource == 'certificates'
    # The API server itself counts a DaemonSet's templates in an annotation, and takes no value for it from
    # a request.
    - name: mayAnnotate
      expression: >-
        variables.isSecret ? ['force-sync'] :
        variables.isStore ? ['chatelaine.dev/look-again'] :
        variables.isFlux ? ['reconcile.fluxcd.io/requestedAt'] :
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
      message: chatelaine may only annotate ExternalSecrets, their stores, workloads and Flux's objects that exist, and have Certificates renewed
    - expression: >-
        variables.now.all(k, k in variables.mayAnnotate || (k in variables.before && variables.now[k] == variables.before[k])) &&
        variables.before.all(k, k in variables.mayAnnotate || k in variables.now)
      message: chatelaine may change no annotation but force-sync of ExternalSecrets, chatelaine.dev/look-again of their stores and reconcile.fluxcd.io/requestedAt of Flux's objects
    # The API server itself changes the first three with every update.
    - expression: >-
        !variables.isUpdate ||
        (dyn(object.metadata).all(k, k in ['managedFields', 'resourceVersion', 'generation', 'annotations'] ||
        (k in dyn(oldObject.metadata) && dyn(object.metadata)[k] == dyn(oldObject.metadata)[k])) &&
        dyn(oldObject.metadata).all(k, k in ['managedFields', 'annotations'] || k in dyn(object.metadata)))
      message: chatelaine may not change labels, owners, finalizers or other metadata
    - expression: '!variables.isUpdate || !variables.isSecret || object.spec == oldObject.spec'
      message: chatelaine may not change what an ExternalSecret reads or writes
    - expression: '!variables.isUpdate || !variables.isStore || object.spec == oldObject.spec'
      message: chatelaine may not change what a store points at or logs in with
    - expression: '!variables.isUpdate || !variables.isFlux || object.spec == oldObject.spec'
      message: chatelaine may not change what Flux applies, or from where
    - expression: >-
        variables.status.all(k, k == 'conditions' ||
        (k in variables.statusBefore && variables.status[k] == variables.statusBefore[k])) &&
        variables.statusBefore.all(k, k == 'conditions' || k in variables.status)
      message: chatelaine may change nothing of a Certificate's status but its conditions
    - expression: >-
        variables.conditions.filter(c, c.type != 'Issuing') == variables.conditionsBefore.filter(c, c.type != 'Issuing') &&
        variables.conditions.all(c, c.type != 'Issuing' || c in variables.conditionsBefore ||
        (c.status == 'True' && c.reason == 'ManuallyTriggered')) &&
        variables.conditionsBefore.all(c, c.type != 'Issuing' || variables.conditions.exists(d, d.type == 'Issuing'))
      message: chatelaine may change no condition of a Certificate but Issuing, and that only to have it renewed
    - expression: >-
        !variables.isWorkload ||
        (dyn(object.spec).all(k, k == 'template' ||
        (k in dyn(oldObject.spec) && dyn(object.spec)[k] == dyn(oldObject.spec)[k])) &&
        dyn(oldObject.spec).all(k, k in dyn(object.spec)))
      message: chatelaine may not change the spec of a workload
    - expression: >-
        variables.template.all(k, k == 'metadata' ||
        (k in variables.templateBefore && variables.template[k] == variables.templateBefore[k])) &&
        variables.templateBefore.all(k, k == 'metadata' || k in variables.template)
      message: chatelaine may not change the pods of a workload
    - expression: >-
        variables.templateMetadata.all(k, k == 'annotations' ||
        (k in variables.templateMetadataBefore && variables.templateMetadata[k] == variables.templateMetadataBefore[k])) &&
        variables.templateMetadataBefore.all(k, k == 'annotations' || k in variables.templateMetadata)
      message: chatelaine may not change the metadata of a pod template
    - expression: >-
        variables.templateNow.all(k, k == 'chatelaine.dev/restarted-by' ||
        (k in variables.templateNowBefore && variables.templateNow[k] == variables.templateNowBefore[k])) &&
        variables.templateNowBefore.all(k, k == 'chatelaine.dev/restarted-by' || k in variables.templateNow)
      message: chatelaine may change no annotation of a pod template but chatelaine.dev/restarted-by
---
# Source: chatelaine/templates/snapshots/snapshot-job-only.yaml
# Narrows the bot's `create` on Jobs to one: the Job that the CronJob of the snapshots would make, as its jobTemplate is
# at this moment, in its namespace, owned by it. The CronJob is the parameter, so nothing of it is repeated here. Where
# there is none, every Job of the bot is refused.
#
# The API server fills in a Job before it asks this policy: the selector and four labels of the pods, which must be what
# it makes of the Job's own uid and name, and the defaults that are listed. Fields are compared by walking over the keys,
# so that a field that Kubernetes adds later is refused until it is known. A mutating webhook that changes Jobs or their
# pods would have the bot's be refused: exclude this namespace from it.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: chatelaine-snapshot-job-only
  labels:
    app.kubernetes.io/name: chatelaine
    app.kubernetes.io/instance: chatelaine
spec:
  # What can't be judged is refused. It concerns the bot's requests only.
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
    # What the API server makes of the Job's own uid and name.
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
      message: chatelaine may do nothing to Jobs and CronJobs but make a Job
    - expression: >-
        !variables.isNewJob || (object.metadata.namespace == params.metadata.namespace &&
        object.metadata.name.matches('^' + params.metadata.name + '-asked-[a-z0-9]{8,24}$'))
      message: chatelaine may make a Job only beside its CronJob, under a name of its own
    - expression: >-
        !variables.isNewJob || (variables.metadata.all(k, k in ['name', 'namespace', 'uid', 'creationTimestamp',
        'generation', 'managedFields', 'labels', 'annotations', 'ownerReferences']) &&
        (has(variables.metadata.labels) ? variables.metadata.labels : dyn({})) ==
        (has(variables.wantedMetadata.labels) ? variables.wantedMetadata.labels : dyn({})) &&
        (has(variables.metadata.annotations) ? variables.metadata.annotations : dyn({})) ==
        (has(variables.wantedMetadata.annotations) ? variables.wantedMetadata.annotations : dyn({})))
      message: chatelaine may give a Job no metadata but those of the CronJob's jobTemplate
    - expression: >-
        !variables.isNewJob || (has(object.metadata.ownerReferences) &&
        dyn(object.metadata.ownerReferences) == dyn([{'apiVersion': dyn('batch/v1'), 'kind': dyn('CronJob'),
        'name': dyn(params.metadata.name), 'uid': dyn(params.metadata.uid), 'controller': dyn(true)}]))
      message: a Job that chatelaine makes is owned by the CronJob, and by nothing else
    - expression: >-
        !variables.isNewJob || (variables.spec.all(k, k in ['template', 'selector'] ||
        (k in variables.wanted.spec ? variables.spec[k] == variables.wanted.spec[k] :
        k in variables.defaults && variables.spec[k] == variables.defaults[k])) &&
        variables.wanted.spec.all(k, k in variables.spec))
      message: the spec of a Job that chatelaine makes is that of the CronJob's jobTemplate
    - expression: >-
        !variables.isNewJob || (has(object.spec.selector) &&
        dyn(object.spec.selector) == dyn({'matchLabels':
        {'batch.kubernetes.io/controller-uid': object.metadata.uid}}))
      message: a Job that chatelaine makes selects its own pods
    - expression: '!variables.isNewJob || variables.pods.spec == variables.wanted.spec.template.spec'
      message: the pods of a Job that chatelaine makes are those of the CronJob's jobTemplate
    - expression: >-
        !variables.isNewJob || (variables.pods.all(k, k in ['metadata', 'spec']) &&
        variables.podMetadata.all(k, k in ['labels', 'creationTimestamp'] ||
        (k in variables.wantedPodMetadata && variables.podMetadata[k] == variables.wantedPodMetadata[k])) &&
        variables.wantedPodMetadata.all(k, k in ['labels', 'creationTimestamp'] || k in variables.podMetadata) &&
        variables.podLabels.all(k, k in variables.ownLabels ? variables.podLabels[k] == variables.ownLabels[k] :
        k in variables.wantedPodLabels && variables.podLabels[k] == variables.wantedPodLabels[k]) &&
        variables.wantedPodLabels.all(k, k in variables.podLabels))
      message: the metadata of the pods of a Job that chatelaine makes are those of the CronJob's jobTemplate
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
# Source: chatelaine/templates/snapshots/snapshot-job-only.yaml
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
    parameterNotFoundAction: Deny
  validationActions: [Deny]
