{{/* The configured Vaults as a JSON list. The main Vault comes first, and so does each Vault's main mount. */}}
{{- define "chatelaine.workerVaults" -}}
{{- $vaults := list -}}
{{- range prepend ($.Values.config.vaults | default list) $.Values.config.vault -}}
{{- $mounts := prepend (.otherMounts | default list) (.mount | default "kv") -}}
{{- $login := dig "auth" "kubernetes" "mount" "kubernetes" . -}}
{{- $vault := dict "name" (.name | default "vault") "address" .address "login" $login "mounts" $mounts -}}
{{- with .namespace }}{{ $_ := set $vault "namespace" . }}{{ end -}}
{{- if .caFile -}}
{{- $_ := set $vault "ca" (required "a Vault has a caFile, so set worker.caCertificates to the contents of that file" ($.Values.worker.caCertificates | default $.Values.vaultCa)) -}}
{{- end -}}
{{- $vaults = append $vaults $vault -}}
{{- end -}}
{{- toJson $vaults -}}
{{- end }}

{{/* The pod annotations that the bot may set for a task (restore, issuer or login), each with a pattern for its value. */}}
{{- define "chatelaine.workerParameters" -}}
{{- $path := "^[A-Za-z0-9_][A-Za-z0-9._@+=~-]*(/[A-Za-z0-9_][A-Za-z0-9._@+=~-]*)*$" -}}
{{ . }}.chatelaine.dev/vault: ^[a-z0-9-]{1,32}$
{{ . }}.chatelaine.dev/mount: {{ $path }}
{{- if eq . "login" }}
login.chatelaine.dev/action: ^(test|test-all)$
login.chatelaine.dev/check: ^([A-Za-z0-9_-]{8})?$
login.chatelaine.dev/version: ^[1-9][0-9]{0,8}$
login.chatelaine.dev/control: ^(none|made-up|[1-9][0-9]{0,8})$
login.chatelaine.dev/skip: ^[A-Za-z0-9_-]*$
{{- else }}
{{ . }}.chatelaine.dev/path: {{ $path }}
{{ . }}.chatelaine.dev/current: ^[1-9][0-9]{0,8}$
{{- end }}
{{- if eq . "restore" }}
restore.chatelaine.dev/version: ^[1-9][0-9]{0,8}$
{{- else if eq . "issuer" }}
issuer.chatelaine.dev/version: ^(0|[1-9][0-9]{0,8})$
issuer.chatelaine.dev/action: ^(check|issue|apply|replace|enable|disable|delete|prune)$
issuer.chatelaine.dev/key: ^[A-Za-z0-9._-]{1,253}$
issuer.chatelaine.dev/confirmed: ^(true|false)$
{{- end }}
{{- end }}

{{/*
The ServiceAccount and the CronJob for one of the worker's tasks. It takes:
  root, task             the chart's context, and the worker's argument
  namespace, name, role  the CronJob, and its Vault role
  issuer                 optional: the value of the issuer label
  pod                    optional: more `env` and `volumeMounts` for the worker, and `volumes` and `initContainers`
*/}}
{{- define "chatelaine.workerTask" -}}
{{- $root := .root -}}
{{- $task := .task -}}
{{- $pod := .pod | default dict -}}
{{- $vaults := include "chatelaine.workerVaults" $root | fromJsonArray -}}
{{- $settings := dict "role" .role "tokenFile" "/var/run/secrets/vault/token" "vaults" $vaults -}}
{{- $proxy := $root.Values.config.proxy | default dict -}}
{{- $proxySecret := "" -}}
{{- if or (has "vault" $proxy.for) (and .issuer (has "issuers" $proxy.for)) -}}
{{- $_ := set $settings "proxy" (pick $proxy "url" "for") -}}
{{- if $proxy.credentials -}}
{{- $proxySecret = required "the worker uses a proxy that has credentials, so set worker.proxySecret" $root.Values.worker.proxySecret -}}
{{- $_ := set $settings.proxy "credentialsFile" "/var/run/secrets/proxy/credentials" -}}
{{- end -}}
{{- end -}}
# The worker's Vault role is bound to this name. The account has no Kubernetes role, and its only token is for Vault.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ .name }}
  namespace: {{ .namespace }}
  labels:
    app.kubernetes.io/name: chatelaine-worker
    {{- include "chatelaine.userLabels" (dict "root" $root "indent" 4) }}
automountServiceAccountToken: false
---
# The bot creates a copy of jobTemplate, with parameters. A scheduled run has no parameters, and only tests the worker's
# access. The doctor reports its result.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ .name }}
  namespace: {{ .namespace }}
  labels:
    app.kubernetes.io/name: chatelaine-worker
    {{- include "chatelaine.userLabels" (dict "root" $root "indent" 4) }}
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
        {{- include "chatelaine.userLabels" (dict "root" $root "indent" 8) }}
        {{- with .issuer }}
        chatelaine.dev/issuer: {{ quote . }}
        {{- end }}
    spec:
      # The bot waits this long for a Job that can't start. Afterwards, the Job can no longer write.
      activeDeadlineSeconds: 90
      {{- if eq $task "login" }}
      # A pod that was killed isn't replaced, because repeating a refused login could lock the account.
      backoffLimit: 0
      {{- else }}
      # Only a pod that was killed is replaced. These exit codes are the worker's own results.
      backoffLimit: 1
      {{- end }}
      podReplacementPolicy: Failed
      podFailurePolicy:
        rules:
          - action: FailJob
            onExitCodes: { containerName: worker, operator: In, values: {{ untilStep 20 64 1 | toJson }} }
      template:
        metadata:
          labels:
            app.kubernetes.io/name: chatelaine-worker
            {{- include "chatelaine.userLabels" (dict "root" $root "indent" 12 "isPod" true) }}
            {{- with .issuer }}
            chatelaine.dev/issuer: {{ quote . }}
            {{- end }}
        spec:
          serviceAccountName: {{ .name }}
          automountServiceAccountToken: false
          enableServiceLinks: false
          restartPolicy: Never
          terminationGracePeriodSeconds: 5
          {{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" }}
          {{- with get $root.Values $key }}
          {{ $key }}:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          {{- end }}
          {{- include "chatelaine.podSettings" (dict "root" $root "id" 65532) | nindent 10 }}
          {{- with $pod.initContainers }}
          initContainers:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          containers:
            - name: worker
              image: {{ include "chatelaine.image" $root }}
              imagePullPolicy: {{ $root.Values.image.pullPolicy }}
              command: [/nodejs/bin/node, /app/worker.js, {{ $task }}]
              env:
                - name: WORKER_SETTINGS
                  value: {{ toJson $settings | quote }}
                {{- range $annotation, $_ := include "chatelaine.workerParameters" $task | fromYaml }}
                - name: {{ upper $task }}_{{ base $annotation | upper }}
                  valueFrom:
                    fieldRef:
                      fieldPath: metadata.annotations['{{ $annotation }}']
                {{- end }}
                {{- with $pod.env }}
                {{- toYaml . | nindent 16 }}
                {{- end }}
              resources:
                {{- include "chatelaine.jobResources" (list "256Mi" $root.Values.worker.resources) | nindent 16 }}
              securityContext:
                {{- include "chatelaine.securityContext" $root | nindent 16 }}
              volumeMounts:
                - { name: vault-token, mountPath: /var/run/secrets/vault, readOnly: true }
                {{- if $proxySecret }}
                - { name: proxy, mountPath: /var/run/secrets/proxy, readOnly: true }
                {{- end }}
                {{- with $pod.volumeMounts }}
                {{- toYaml . | nindent 16 }}
                {{- end }}
          volumes:
            # The token for logging in to Vault. It is valid only for Vault, and expires after ten minutes.
            - name: vault-token
              projected:
                sources:
                  - serviceAccountToken:
                      path: token
                      audience: {{ $root.Values.vaultAudience }}
                      expirationSeconds: 600
            {{- with $proxySecret }}
            - { name: proxy, secret: { secretName: {{ quote . }} } }
            {{- end }}
            {{- with $pod.volumes }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
{{- end }}

{{/*
Fills in the Vault and the mount of each item, removes the mount's name and outer slashes from its path, and returns them
as JSON. The name stays if the list also has the key without it. Takes root, entries, and their list's name.
*/}}
{{- define "chatelaine.locatedEntries" -}}
{{- $vaults := include "chatelaine.workerVaults" .root | fromJsonArray -}}
{{- $mounts := dict -}}
{{- range $vaults }}{{ $_ := set $mounts .name .mounts }}{{ end -}}
{{- $list := .entries -}}
{{- if eq .name "worker.issuers" -}}
{{- $list = list -}}
{{- range .root.Values.worker.issuers }}{{ $list = concat $list .entries }}{{ end -}}
{{- end -}}
{{- $written := dict -}}
{{- range $list -}}
{{- $vault := .vault | default (first $vaults).name -}}
{{- $mount := .mount | default (first (get $mounts $vault | default list)) -}}
{{- $_ := set $written (toJson (list $vault $mount (trimAll "/" .path) (.secretKey | default .key))) true -}}
{{- end -}}
{{- $entries := deepCopy .entries -}}
{{- range $entries -}}
{{- if eq $.name "worker.issuers" -}}
{{- $_ := set . "secretKey" (.secretKey | default .key) -}}
{{- $_ := set . "identity" (.identity | default .user) -}}
{{- $_ := unset (unset . "key") "user" -}}
{{- end -}}
{{- $_ := set . "vault" (.vault | default (first $vaults).name) -}}
{{- $known := get $mounts .vault | default list -}}
{{- $_ := set . "mount" (.mount | default (first $known)) -}}
{{- if not (has .mount $known) -}}
{{- fail (printf "%s: the entry %s%s names a Vault or a mount that isn't in config" $.name .path ($.owner | default "")) -}}
{{- end -}}
{{- $path := trimAll "/" .path -}}
{{- $rest := trimPrefix (print .mount "/") $path -}}
{{- $hasTwin := hasKey $written (toJson (list .vault .mount $rest (.secretKey | default .key))) -}}
{{- $_ := set . "path" (ternary $path $rest $hasTwin) -}}
{{- end -}}
{{- toJson $entries -}}
{{- end }}

{{/*
The login checks as a JSON list. An issuer that changes a value in an app also checks it, unless the key has a check of
its own.
*/}}
{{- define "chatelaine.loginChecks" -}}
{{- $all := dict -}}
{{- $own := dict "root" $ "entries" ($.Values.worker.checks | default list) "name" "worker.checks" -}}
{{- range include "chatelaine.locatedEntries" $own | fromJsonArray -}}
{{- $name := printf "%s in %s/%s" .key .mount .path -}}
{{- if hasKey $all (print .vault " " $name) }}{{ fail (printf "worker.checks has two checks for %s" $name) }}{{ end -}}
{{- $_ := set $all (print .vault " " $name) . -}}
{{- end -}}
{{- range $issuer := $.Values.worker.issuers -}}
{{- if not (has .type (list "garage" "aws-iam" "cloudflare" "postgresql" "mariadb" "custom")) -}}
{{- $entries := dict "root" $ "entries" .entries "name" "worker.issuers" "owner" (print " of " .name) -}}
{{- range include "chatelaine.locatedEntries" $entries | fromJsonArray -}}
{{- $name := printf "%s %s in %s/%s" .vault .secretKey .mount .path -}}
{{- $check := pick $issuer "type" "url" "caCertificates" "request" "accepted" "refused" -}}
{{- $check = merge (dict "key" .secretKey "user" .identity) (pick . "vault" "mount" "path") $check -}}
{{- if not (hasKey $all $name) }}{{ $_ := set $all $name $check }}{{ end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- if gt (len $all) 400 -}}
{{- fail (printf "worker has %d login checks, including those of its issuers. The limit is 400" (len $all)) -}}
{{- end -}}
{{- $list := list -}}
{{- range $all }}{{ $list = append $list . }}{{ end -}}
{{- toJson $list -}}
{{- end }}

{{/* Fails if the issuers' entries contradict each other, because the bot wouldn't start. */}}
{{- define "chatelaine.checkIssuerEntries" -}}
{{- $seen := dict -}}
{{- range $issuer := $.Values.worker.issuers -}}
{{- $mountOf := dict -}}
{{- $entries := dict "root" $ "entries" .entries "name" "worker.issuers" "owner" (print " of " .name) -}}
{{- range $entry := include "chatelaine.locatedEntries" $entries | fromJsonArray -}}
{{- $mount := print .vault ":" .mount -}}
{{- $claims := list -}}
{{- range compact (list .secretKey .idKey) }}{{ $claims = append $claims (printf "the key %s in %s/%s" . $mount $entry.path) }}{{ end -}}
{{- with .initialId }}{{ $claims = append $claims (printf "the initialId %s of %s" . $issuer.name) }}{{ end -}}
{{- if not (has $issuer.type (list "garage" "cloudflare" "custom")) -}}
{{- $claims = append $claims (printf "the identity %s of %s" .identity $issuer.name) -}}
{{- end -}}
{{- range $claims -}}
{{- if hasKey $seen . }}{{ fail (printf "worker.issuers lists %s twice" .) }}{{ end -}}
{{- $_ := set $seen . true -}}
{{- end -}}
{{- if ne $mount (get $mountOf .identity | default $mount) -}}
{{- fail (printf "worker.issuers: the identity %s of %s is used in several mounts" .identity $issuer.name) -}}
{{- end -}}
{{- $_ := set $mountOf .identity $mount -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* Lets the pods with an issuer label reach some URLs. Takes root, namespace, name, issuer and urls. */}}
{{- define "chatelaine.workerEgress" -}}
# In addition to DNS and Vault, these pods can reach their URLs.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ .name }}
  namespace: {{ .namespace }}
  labels:
    app.kubernetes.io/name: chatelaine-worker
    {{- include "chatelaine.userLabels" (dict "root" .root "indent" 4) }}
spec:
  podSelector:
    matchLabels:
      chatelaine.dev/issuer: {{ quote .issuer }}
  policyTypes: [Egress]
  egress:
    {{- include "chatelaine.egress" .urls | trim | nindent 4 }}
{{- end }}

{{/* The `pod` of an issuer's task. Takes root and issuer, which is an item of worker.issuers. */}}
{{- define "chatelaine.issuerPod" -}}
{{- $settings := set (deepCopy .issuer) "credentialDirectory" "/var/run/secrets/issuer" -}}
{{- $entries := dict "root" .root "entries" $settings.entries "name" "worker.issuers" "owner" (print " of " $settings.name) -}}
{{- $_ := set $settings "entries" (include "chatelaine.locatedEntries" $entries | fromJsonArray) -}}
{{- $isCustom := eq $settings.type "custom" -}}
{{- if $isCustom }}{{ $_ := set $settings "callDirectory" "/var/run/issuer-calls" }}{{ end -}}
env:
  # Kubernetes would replace $(NAME) with a variable, such as a parameter from the bot.
  - name: ISSUER_SETTINGS
    value: {{ toJson $settings | replace "$" "\\u0024" | quote }}
{{- if $isCustom }}
{{ include "chatelaine.customIssuer" (dict "root" .root "settings" $settings) }}
{{- else if $settings.secretName }}
volumeMounts:
  - { name: admin, mountPath: {{ $settings.credentialDirectory }}, readOnly: true }
volumes:
{{- end }}
{{- with $settings.secretName }}
  # If the Secret is missing, the pod still starts, and reports that.
  - name: admin
    secret: { secretName: {{ quote . }}, optional: true }
{{- end }}
{{- end }}
