# An example of the objects that worker.checks adds to worker.yaml, or changes. To get them for your own checks, run
# helm template. Not to be edited: test/README.md has how it is made.
---
# Source: chatelaine/templates/worker/login-checks.yaml
# In addition to DNS and Vault, these pods can reach their URLs.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: login-checks
  namespace: chatelaine-worker
  labels:
    app.kubernetes.io/name: chatelaine-worker
spec:
  podSelector:
    matchLabels:
      chatelaine.dev/issuer: "login.checks"
  policyTypes: [Egress]
  egress:
    - to:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: "git"
    - to:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: openshift-dns
      ports:
        - { port: 5353, protocol: UDP }
        - { port: 5353, protocol: TCP }
---
# Source: chatelaine/templates/worker/namespace.yaml
apiVersion: v1
kind: ResourceQuota
metadata:
  name: worker
  namespace: chatelaine-worker
  labels:
    app.kubernetes.io/name: chatelaine-worker
spec:
  hard:
    count/jobs.batch: '100'
---
# Source: chatelaine/templates/worker/login-checks.yaml
# The worker's Vault role is bound to this name. The account has no Kubernetes role, and its only token is for Vault.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: login-checks
  namespace: chatelaine-worker
  labels:
    app.kubernetes.io/name: chatelaine-worker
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
    worker:
      checks:
      - key: password
        path: git/gitea
        type: gitea
        url: http://gitea-http.git.svc:3000
        user: admin
---
# Source: chatelaine/templates/worker/login-checks.yaml
# The addresses that values are sent to. The bot has no access to ConfigMaps.
apiVersion: v1
kind: ConfigMap
metadata:
  name: login-checks
  namespace: chatelaine-worker
  labels:
    app.kubernetes.io/name: chatelaine-worker
data:
  checks.json: "[{\"key\":\"password\",\"mount\":\"kv\",\"path\":\"git/gitea\",\"type\":\"gitea\",\"url\":\"http://gitea-http.git.svc:3000\",\"user\":\"admin\",\"vault\":\"vault\"}]"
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
        checksum/config: b2c434a57569614d484ed5fc163f97f2afc68ad261aed246e68d1ce39192d33b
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
# Source: chatelaine/templates/worker/login-checks.yaml
# The bot creates a copy of jobTemplate, with parameters. A scheduled run has no parameters, and only tests the worker's
# access. The doctor reports its result.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: login-checks
  namespace: chatelaine-worker
  labels:
    app.kubernetes.io/name: chatelaine-worker
spec:
  schedule: 43 * * * *
  timeZone: Etc/UTC
  startingDeadlineSeconds: 600
  successfulJobsHistoryLimit: 10
  failedJobsHistoryLimit: 10
  jobTemplate:
    metadata:
      labels:
        app.kubernetes.io/name: chatelaine-worker
        chatelaine.dev/issuer: "login.checks"
    spec:
      # The bot waits this long for a Job that can't start. Afterwards, the Job can no longer write.
      activeDeadlineSeconds: 90
      # A pod that was killed isn't replaced, because repeating a refused login could lock the account.
      backoffLimit: 0
      podReplacementPolicy: Failed
      podFailurePolicy:
        rules:
          - action: FailJob
            onExitCodes: { containerName: worker, operator: In, values: [20,21,22,23,24,25,26,27,28,29,30,31,32,33,34,35,36,37,38,39,40,41,42,43,44,45,46,47,48,49,50,51,52,53,54,55,56,57,58,59,60,61,62,63] }
      template:
        metadata:
          labels:
            app.kubernetes.io/name: chatelaine-worker
            chatelaine.dev/issuer: "login.checks"
        spec:
          serviceAccountName: login-checks
          automountServiceAccountToken: false
          enableServiceLinks: false
          restartPolicy: Never
          terminationGracePeriodSeconds: 5
          securityContext:
            fsGroup: 65532
            runAsGroup: 65532
            runAsNonRoot: true
            runAsUser: 65532
            seccompProfile:
              type: RuntimeDefault
          containers:
            - name: worker
              image: "chatelaine:0.11.0"
              imagePullPolicy: IfNotPresent
              command: [/nodejs/bin/node, /app/worker.js, login]
              env:
                - name: WORKER_SETTINGS
                  value: "{\"role\":\"chatelaine-restore-login.checks\",\"tokenFile\":\"/var/run/secrets/vault/token\",\"vaults\":[{\"address\":\"http://vault-active.security.svc:8200\",\"login\":\"kubernetes\",\"mounts\":[\"kv\"],\"name\":\"vault\"}]}"
                - name: LOGIN_ACTION
                  valueFrom:
                    fieldRef:
                      fieldPath: metadata.annotations['login.chatelaine.dev/action']
                - name: LOGIN_CHECK
                  valueFrom:
                    fieldRef:
                      fieldPath: metadata.annotations['login.chatelaine.dev/check']
                - name: LOGIN_CONTROL
                  valueFrom:
                    fieldRef:
                      fieldPath: metadata.annotations['login.chatelaine.dev/control']
                - name: LOGIN_MOUNT
                  valueFrom:
                    fieldRef:
                      fieldPath: metadata.annotations['login.chatelaine.dev/mount']
                - name: LOGIN_SKIP
                  valueFrom:
                    fieldRef:
                      fieldPath: metadata.annotations['login.chatelaine.dev/skip']
                - name: LOGIN_VAULT
                  valueFrom:
                    fieldRef:
                      fieldPath: metadata.annotations['login.chatelaine.dev/vault']
                - name: LOGIN_VERSION
                  valueFrom:
                    fieldRef:
                      fieldPath: metadata.annotations['login.chatelaine.dev/version']
                - name: LOGIN_CHECKS_FILE
                  value: /etc/checks/checks.json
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
                - { name: vault-token, mountPath: /var/run/secrets/vault, readOnly: true }
                - mountPath: /etc/checks
                  name: checks
                  readOnly: true
          volumes:
            # The token for logging in to Vault. It is valid only for Vault, and expires after ten minutes.
            - name: vault-token
              projected:
                sources:
                  - serviceAccountToken:
                      path: token
                      audience: vault
                      expirationSeconds: 600
            - configMap:
                name: login-checks
              name: checks
---
# Source: chatelaine/templates/worker/login-checks.yaml
# A Job with this label must be an exact copy of the Job for login checks, apart from its parameters.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: chatelaine-login-job-only
  labels:
    app.kubernetes.io/name: chatelaine
    app.kubernetes.io/instance: chatelaine
  annotations:
    argocd.argoproj.io/sync-options: PruneLast=true
    argocd.argoproj.io/sync-wave: '-1'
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
    - name: parameters
      expression: '{"login.chatelaine.dev/action":"^(test|test-all)$","login.chatelaine.dev/check":"^([A-Za-z0-9_-]{8})?$","login.chatelaine.dev/control":"^(none|made-up|[1-9][0-9]{0,8})$","login.chatelaine.dev/mount":"^[A-Za-z0-9_][A-Za-z0-9._@+=~-]*(/[A-Za-z0-9_][A-Za-z0-9._@+=~-]*)*$","login.chatelaine.dev/skip":"^[A-Za-z0-9_-]*$","login.chatelaine.dev/vault":"^[a-z0-9-]{1,32}$","login.chatelaine.dev/version":"^[1-9][0-9]{0,8}$"}'
  validations:
    - expression: variables.isNewJob
      message: chatelaine may only create Jobs, and may not change or delete Jobs or CronJobs
    - expression: >-
        !variables.isNewJob || (object.metadata.namespace == params.metadata.namespace &&
        object.metadata.name.matches('^' + params.metadata.name + '-asked-[a-z0-9]{8,24}$'))
      message: chatelaine may only create a Job in the namespace of the login check CronJob, with the required name prefix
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
      message: the login check CronJob must be the only owner of the Job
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
        variables.podMetadata.all(k, k in ['labels', 'creationTimestamp', 'annotations'] ||
        (k in variables.wantedPodMetadata && variables.podMetadata[k] == variables.wantedPodMetadata[k])) &&
        variables.wantedPodMetadata.all(k, k in ['labels', 'creationTimestamp'] || k in variables.podMetadata) &&
        variables.podLabels.all(k, k in variables.ownLabels ? variables.podLabels[k] == variables.ownLabels[k] :
        k in variables.wantedPodLabels && variables.podLabels[k] == variables.wantedPodLabels[k]) &&
        variables.wantedPodLabels.all(k, k in variables.podLabels))
      message: the pod metadata must match the CronJob's jobTemplate
    - expression: >-
        !variables.isNewJob || !has(variables.podMetadata.annotations) ||
        variables.podMetadata.annotations.all(k, k in variables.parameters &&
        size(variables.podMetadata.annotations[k]) <= 3200 &&
        variables.podMetadata.annotations[k].matches(variables.parameters[k]))
      message: the pod annotations must be valid parameters
---
# Source: chatelaine/templates/worker/login-checks.yaml
# The API server looks up the CronJob before it checks who made the request. With Deny, a missing CronJob would
# therefore block everyone's Jobs and CronJobs in the whole cluster.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: chatelaine-login-job-only
  labels:
    app.kubernetes.io/name: chatelaine
    app.kubernetes.io/instance: chatelaine
  annotations:
    argocd.argoproj.io/sync-options: PruneLast=true
    argocd.argoproj.io/sync-wave: '-1'
spec:
  policyName: chatelaine-login-job-only
  paramRef:
    name: login-checks
    namespace: chatelaine-worker
    parameterNotFoundAction: Allow
  # Another policy of this kind applies to the remaining Jobs.
  matchResources:
    objectSelector:
      matchExpressions:
        - { key: chatelaine.dev/issuer, operator: In, values: ["login.checks"] }
  validationActions: [Deny]
---
# Source: chatelaine/templates/worker/login-checks.yaml
# While the CronJob is missing, this denies all new Jobs in its namespace.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: chatelaine-login-job-only-strict
  labels:
    app.kubernetes.io/name: chatelaine
    app.kubernetes.io/instance: chatelaine
  annotations:
    argocd.argoproj.io/sync-options: PruneLast=true
    argocd.argoproj.io/sync-wave: '-1'
spec:
  policyName: chatelaine-login-job-only
  paramRef:
    name: login-checks
    namespace: chatelaine-worker
    parameterNotFoundAction: Deny
  matchResources:
    objectSelector:
      matchExpressions:
        - { key: chatelaine.dev/issuer, operator: In, values: ["login.checks"] }
    namespaceSelector:
      matchExpressions:
        - { key: kubernetes.io/metadata.name, operator: In, values: [chatelaine-worker] }
    resourceRules:
      - { apiGroups: [batch], apiVersions: ['*'], operations: [CREATE], resources: [jobs] }
  validationActions: [Deny]
---
# Source: chatelaine/templates/worker/restore-job-only.yaml
# The API server looks up the CronJob before it checks who made the request. With Deny, a missing CronJob would
# therefore block everyone's Jobs and CronJobs in the whole cluster.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: chatelaine-restore-job-only
  labels:
    app.kubernetes.io/name: chatelaine
    app.kubernetes.io/instance: chatelaine
spec:
  policyName: chatelaine-restore-job-only
  paramRef:
    name: restore
    namespace: chatelaine-worker
    parameterNotFoundAction: Allow
  # Another policy of this kind applies to the remaining Jobs.
  matchResources:
    objectSelector:
      matchExpressions:
        - { key: chatelaine.dev/issuer, operator: NotIn, values: ["login.checks"] }
    namespaceSelector:
      matchExpressions:
        - { key: kubernetes.io/metadata.name, operator: NotIn, values: [vault-snapshots] }
  validationActions: [Deny]
---
# Source: chatelaine/templates/worker/restore-job-only.yaml
# While the CronJob is missing, this denies all new Jobs in its namespace.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: chatelaine-restore-job-only-strict
  labels:
    app.kubernetes.io/name: chatelaine
    app.kubernetes.io/instance: chatelaine
spec:
  policyName: chatelaine-restore-job-only
  paramRef:
    name: restore
    namespace: chatelaine-worker
    parameterNotFoundAction: Deny
  matchResources:
    objectSelector:
      matchExpressions:
        - { key: chatelaine.dev/issuer, operator: NotIn, values: ["login.checks"] }
    namespaceSelector:
      matchExpressions:
        - { key: kubernetes.io/metadata.name, operator: In, values: [chatelaine-worker] }
    resourceRules:
      - { apiGroups: [batch], apiVersions: ['*'], operations: [CREATE], resources: [jobs] }
  validationActions: [Deny]
