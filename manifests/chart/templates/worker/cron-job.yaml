{{- with include "chatelaine.worker" . | fromYaml -}}
{{- $vaults := list -}}
{{- range prepend ($.Values.config.vaults | default list) $.Values.config.vault -}}
{{- $mounts := prepend (.otherMounts | default list) (.mount | default "kv") -}}
{{- $login := dig "auth" "kubernetes" "mount" "kubernetes" . -}}
{{- $vault := dict "name" (.name | default "vault") "address" .address "login" $login "mounts" $mounts -}}
{{- with .namespace }}{{ $_ := set $vault "namespace" . }}{{ end -}}
{{- if .caFile -}}
{{- $_ := set $vault "ca" (required "a Vault has a caFile, so set worker.caCertificates to the contents of that file" $.Values.worker.caCertificates) -}}
{{- end -}}
{{- $vaults = append $vaults $vault -}}
{{- end -}}
# The template for restores: the bot creates a copy of jobTemplate, with parameters. A scheduled run has no parameters,
# and only tests that the worker can log in to Vault. The doctor reports its result.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ .name }}
  namespace: {{ .namespace }}
  labels:
    app.kubernetes.io/name: chatelaine-worker
    {{- include "chatelaine.userLabels" (dict "root" $ "indent" 4) }}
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
        {{- include "chatelaine.userLabels" (dict "root" $ "indent" 8) }}
    spec:
      # The bot waits this long for a Job that can't start. Afterwards, the Job can no longer write.
      activeDeadlineSeconds: 90
      # Only a pod that was killed is replaced. These exit codes are the worker's own results.
      backoffLimit: 1
      podReplacementPolicy: Failed
      podFailurePolicy:
        rules:
          - action: FailJob
            onExitCodes: { operator: In, values: [20, 21, 22, 23, 24, 25, 26, 27, 28] }
      template:
        metadata:
          labels:
            app.kubernetes.io/name: chatelaine-worker
            {{- include "chatelaine.userLabels" (dict "root" $ "indent" 12 "isPod" true) }}
        spec:
          serviceAccountName: {{ .name }}
          automountServiceAccountToken: false
          enableServiceLinks: false
          restartPolicy: Never
          terminationGracePeriodSeconds: 5
          {{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" }}
          {{- with get $.Values $key }}
          {{ $key }}:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          {{- end }}
          {{- include "chatelaine.podSettings" (dict "root" $ "id" 65532) | nindent 10 }}
          containers:
            - name: worker
              image: {{ include "chatelaine.image" $ }}
              imagePullPolicy: {{ $.Values.image.pullPolicy }}
              command: [/nodejs/bin/node, /app/worker.js, restore]
              env:
                - name: WORKER_SETTINGS
                  value: {{ dict "role" .role "tokenFile" "/var/run/secrets/vault/token" "vaults" $vaults | toJson | quote }}
                {{- range list "vault" "mount" "path" "version" "current" }}
                - name: RESTORE_{{ upper . }}
                  valueFrom:
                    fieldRef:
                      fieldPath: metadata.annotations['restore.chatelaine.dev/{{ . }}']
                {{- end }}
              resources:
                requests: { cpu: 25m, memory: 64Mi }
                limits: { memory: 256Mi }
              securityContext:
                {{- include "chatelaine.securityContext" $ | nindent 16 }}
              volumeMounts:
                - { name: vault-token, mountPath: /var/run/secrets/vault, readOnly: true }
          volumes:
            # The token for logging in to Vault. It is valid only for Vault, and expires after ten minutes.
            - name: vault-token
              projected:
                sources:
                  - serviceAccountToken:
                      path: token
                      audience: {{ $.Values.vaultAudience }}
                      expirationSeconds: 600
{{- end }}
