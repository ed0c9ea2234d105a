{{- if not (include "chatelaine.isRemote" .) -}}
{{- $config := include "chatelaine.config" . | fromYaml -}}
{{- $socketPods := ternary (int .Values.replicas) 0 (and (hasKey $config "slack") (eq (dig "slack" "mode" "socket" $config) "socket")) -}}
{{- if gt $socketPods 5 -}}
{{- fail "replicas must be at most 5 with Socket Mode: each pod opens two connections, and Slack allows ten. Lower replicas, or set config.slack.mode to http." -}}
{{- end -}}
{{- $secret := .Values.existingSecret | default (printf "%s-tokens" (include "chatelaine.fullname" .)) -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "chatelaine.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "chatelaine.labels" . | nindent 4 }}
spec:
  # Any pod can receive a request. Leases ensure that only one pod works on it.
  replicas: {{ .Values.replicas }}
  selector:
    matchLabels:
      {{- include "chatelaine.selector" . | nindent 6 }}
  strategy:
    rollingUpdate:
      {{- if eq $socketPods 5 }}
      # Five pods use all ten Socket Mode connections, so an old pod must stop before a new one can connect.
      maxSurge: 0
      maxUnavailable: 1
      {{- else }}
      maxUnavailable: 0
      {{- end }}
  template:
    metadata:
      labels:
        {{- include "chatelaine.selector" . | nindent 8 }}
        {{- include "chatelaine.userLabels" (dict "root" $ "indent" 8 "isPod" true) }}
      annotations:
        # The bot only reads its configuration at startup. This checksum restarts it when the configuration changes.
        checksum/config: {{ print (include "chatelaine.config" .) (.Values.vaultCa | default "") | sha256sum }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      serviceAccountName: {{ include "chatelaine.fullname" . }}
      automountServiceAccountToken: true
      enableServiceLinks: false
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      # Gives the bot time to finish the current step and release its Leases.
      terminationGracePeriodSeconds: 30
      {{- include "chatelaine.podSettings" (dict "root" $ "id" 65532) | nindent 6 }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              {{- include "chatelaine.selector" . | nindent 14 }}
      containers:
        - name: chatelaine
          image: {{ include "chatelaine.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [--config, /etc/chatelaine/chatelaine.yaml]
          {{- with .Values.env }}
          env:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          ports:
            - name: http
              containerPort: {{ $config.web.port }}
            {{- range $name, $endpoint := include "chatelaine.endpoints" . | fromYaml }}
            - name: {{ $name }}
              containerPort: {{ $endpoint.port }}
            {{- end }}
            {{- with include "chatelaine.metricsPort" . }}
            - name: metrics
              containerPort: {{ . }}
            {{- end }}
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
            {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            {{- include "chatelaine.securityContext" $ | nindent 12 }}
          volumeMounts:
            - { name: config, mountPath: /etc/chatelaine, readOnly: true }
            - { name: slack, mountPath: /var/run/secrets/slack, readOnly: true }
            - { name: signing, mountPath: /var/run/secrets/signing, readOnly: true }
            - { name: git, mountPath: /var/run/secrets/git, readOnly: true }
            - { name: alertmanager, mountPath: /var/run/secrets/alertmanager, readOnly: true }
            - { name: vault-token, mountPath: /var/run/secrets/vault, readOnly: true }
            {{- range $name, $_ := include "chatelaine.clusterSecrets" . | fromYaml }}
            - { name: cluster-{{ $name }}, mountPath: /var/run/secrets/clusters/{{ $name }}, readOnly: true }
            {{- end }}
            {{- with .Values.volumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.affinity }}
      affinity:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      volumes:
        - name: config
          configMap:
            name: {{ include "chatelaine.fullname" . }}
        # The tokens are mounted because the bot has no permission to read Secrets. Keep them in Git with SOPS, so that the
        # bot can start while Vault is sealed. The volume is optional because the bot reports missing tokens itself.
        - name: slack
          secret:
            secretName: {{ $secret }}
            optional: true
            items:
              - { key: bot-token, path: bot-token }
              - { key: app-token, path: app-token }
              - { key: slack-signing-secret, path: signing-secret }
        # The keys that the bot signs its Lease records with. Never grant read access to this Secret to the bot, or to
        # anyone who can write Leases in this namespace.
        - name: signing
          secret:
            secretName: {{ $secret }}
            optional: true
            items:
              - { key: signing-keys, path: bot }
              - { key: terminal-keys, path: terminal }
              - { key: agent-keys, path: agent }
        - name: git
          secret:
            secretName: {{ $secret }}
            optional: true
            items:
              - { key: git-token, path: token }
              - { key: git-app-key, path: app.pem }
              - { key: git-webhook-secret, path: webhook-secret }
        - name: alertmanager
          secret:
            secretName: {{ $secret }}
            optional: true
            items:
              - { key: alertmanager-authorization, path: authorization }
        # The token that the bot logs in to Vault with. It is only valid for Vault, and expires after ten minutes.
        - name: vault-token
          projected:
            sources:
              - serviceAccountToken:
                  path: token
                  audience: {{ .Values.vaultAudience }}
                  expirationSeconds: 600
        {{- range $name, $secretName := include "chatelaine.clusterSecrets" . | fromYaml }}
        # Optional, so that a missing Secret makes only this cluster unavailable.
        - name: cluster-{{ $name }}
          secret:
            secretName: {{ $secretName | quote }}
            optional: true
        {{- end }}
        {{- with .Values.volumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- end }}
