{{- $socketPods := ternary (int .Values.replicas) 0 (eq (dig "slack" "mode" "socket" .Values.config) "socket") -}}
{{- if gt $socketPods 5 -}}
{{- fail "replicas must be at most 5 with Socket Mode: each pod opens two connections, and Slack allows ten. Lower replicas, or set config.slack.mode to http." -}}
{{- end -}}
{{- $config := include "chatelaine.config" . | fromYaml -}}
{{- $secret := .Values.existingSecret | default (printf "%s-tokens" (include "chatelaine.fullname" .)) -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "chatelaine.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "chatelaine.selector" . | nindent 4 }}
spec:
  # Any replica answers any request; Leases decide which one works on it.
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
      annotations:
        # Read at the start only, so a changed configuration restarts the bot.
        checksum/config: {{ include "chatelaine.config" . | sha256sum }}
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
              {{- include "chatelaine.selector" . | nindent 14 }}
      containers:
        - name: chatelaine
          image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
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
        # The kubelet mounts the tokens; the bot itself has no right to read a Secret. They are a bootstrap secret (SOPS in
        # Git), so that the bot starts while Vault is sealed. What is missing it says itself, so nothing here is required.
        - name: slack
          secret:
            secretName: {{ $secret }}
            optional: true
            items:
              - { key: bot-token, path: bot-token }
              - { key: app-token, path: app-token }
              - { key: slack-signing-secret, path: signing-secret }
        # What it signs its work in Leases with, so that it knows it again. Never give the bot, or whoever may write Leases
        # here, a right to read this Secret.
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
        # What it logs in to Vault with: good for Vault only, and for ten minutes.
        - name: vault-token
          projected:
            sources:
              - serviceAccountToken:
                  path: token
                  audience: {{ .Values.vaultAudience }}
                  expirationSeconds: 600
        {{- with .Values.volumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
