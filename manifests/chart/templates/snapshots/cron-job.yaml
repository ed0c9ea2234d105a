{{- with and .Values.snapshots.enabled (include "chatelaine.snapshots" . | fromYaml) -}}
# Takes Raft snapshots. The bot monitors its Jobs, and takes snapshots on demand by creating a copy of jobTemplate.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ .name }}
  namespace: {{ .namespace }}
  labels:
    app.kubernetes.io/name: vault-snapshots
    {{- include "chatelaine.userLabels" (dict "root" $ "indent" 4) }}
spec:
  schedule: {{ $.Values.snapshots.schedule | quote }}
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  startingDeadlineSeconds: 3600
  successfulJobsHistoryLimit: 3
  failedJobsHistoryLimit: 3
  jobTemplate:
    metadata:
      labels:
        app.kubernetes.io/name: vault-snapshots
        {{- include "chatelaine.userLabels" (dict "root" $ "indent" 8) }}
    spec:
      backoffLimit: 2
      activeDeadlineSeconds: 900
      template:
        metadata:
          labels:
            app.kubernetes.io/name: vault-snapshots
            {{- include "chatelaine.userLabels" (dict "root" $ "indent" 12 "isPod" true) }}
        spec:
          serviceAccountName: {{ .name }}
          automountServiceAccountToken: false
          enableServiceLinks: false
          restartPolicy: Never
          {{- include "chatelaine.podSettings" (dict "root" $ "id" 65534 "more" (dict "fsGroupChangePolicy" "OnRootMismatch")) | nindent 10 }}
          containers:
            - name: take-snapshot
              image: {{ $.Values.snapshots.image }}
              command: [sh, /scripts/take-snapshot.sh]
              env:
                - { name: ADDRESS, value: {{ required "snapshots.address is required: the URL of the active Vault node, such as http://vault-active.NAMESPACE.svc:8200" $.Values.snapshots.address }} }
                - { name: BAO, value: {{ $.Values.snapshots.program }} }
                - { name: ROLE, value: {{ $.Values.snapshots.role }} }
                {{- with $.Values.snapshots.authMount }}
                - { name: AUTH_MOUNT, value: {{ . | quote }} }
                {{- end }}
                - { name: FOLDER, value: /snapshots }
                - { name: KEEP_COUNT, value: {{ $.Values.snapshots.keepCount | quote }} }
                - { name: KEEP_DAYS, value: {{ $.Values.snapshots.keepDays | quote }} }
                {{- if or $.Values.vaultCa $.Values.worker.caCertificates }}
                # Vault's CA is next to the script. Unlike VAULT_CACERT, this also keeps the image's own CAs.
                - { name: SSL_CERT_DIR, value: '/etc/ssl/certs:/scripts' }
                {{- end }}
                # The root file system is read-only.
                - { name: HOME, value: /tmp }
              resources:
                {{- include "chatelaine.jobResources" (list "256Mi" $.Values.snapshots.resources) | nindent 16 }}
              securityContext:
                {{- include "chatelaine.securityContext" $ | nindent 16 }}
              volumeMounts:
                - { name: scripts, mountPath: /scripts, readOnly: true }
                - { name: snapshots, mountPath: /snapshots }
                - { name: tmp, mountPath: /tmp }
                {{- if eq $.Values.snapshots.program "vault" }}
                - { name: cli, mountPath: /cli }
                {{- end }}
                - { name: vault-token, mountPath: /var/run/secrets/vault, readOnly: true }
          volumes:
            - name: scripts
              configMap:
                name: {{ .name }}
            - name: snapshots
              persistentVolumeClaim:
                claimName: {{ $.Values.snapshots.volume.existingClaim | default .name }}
            - name: tmp
              emptyDir:
                medium: Memory
                sizeLimit: 64Mi
            {{- if eq $.Values.snapshots.program "vault" }}
            # Room for a copy of the CLI. The script says when it needs one.
            - name: cli
              emptyDir: { sizeLimit: 1Gi }
            {{- end }}
            # The token for logging in to Vault. It is valid only for Vault, and expires after ten minutes.
            - name: vault-token
              projected:
                sources:
                  - serviceAccountToken:
                      path: token
                      audience: {{ $.Values.vaultAudience }}
                      expirationSeconds: 600
{{- end }}
