{{- if not (include "chatelaine.isRemote" .) -}}
{{- $port := include "chatelaine.metricsPort" . -}}
{{- $name := include "chatelaine.fullname" . -}}
{{- range $key, $values := pick .Values.metrics "serviceMonitor" "rules" "dashboard" -}}
{{- if and $values.enabled (not $port) -}}
{{- fail (printf "metrics.%s is enabled, but config has no web.metrics" $key) -}}
{{- end -}}
{{- end -}}
{{- if $port -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-metrics
  namespace: {{ .Release.Namespace }}
  labels:
    {{- omit (include "chatelaine.labels" . | fromYaml) "app.kubernetes.io/component" | toYaml | nindent 4 }}
    app.kubernetes.io/component: metrics
spec:
  # Each pod is scraped separately.
  clusterIP: None
  # Unready pods must be scraped too, because their metrics show the problem.
  publishNotReadyAddresses: true
  selector:
    {{- include "chatelaine.selector" . | nindent 4 }}
  ports:
    - { name: metrics, port: {{ $port }}, targetPort: metrics }
{{- end }}
{{- with .Values.metrics }}
{{- if .serviceMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- merge (include "chatelaine.selector" $ | fromYaml) .labels (include "chatelaine.labels" $ | fromYaml) | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "chatelaine.selector" $ | nindent 6 }}
      app.kubernetes.io/component: metrics
  endpoints:
    - { port: metrics, path: /metrics, interval: 30s }
{{- end }}
{{- if .rules.enabled }}
{{- if not $.Values.config.alerts }}
{{- fail "metrics.rules is enabled, but config has no alerts section, which the rules need for their metrics" }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- merge (include "chatelaine.selector" $ | fromYaml) .labels (include "chatelaine.labels" $ | fromYaml) | toYaml | nindent 4 }}
spec:
  groups:
    - name: {{ $name }}
      rules:
        {{- $runbooks := .rules.runbooks | trimSuffix "/" }}
        {{- $rules := $.Files.Get "files/alerts.yaml" | replace "NAMESPACE" $.Release.Namespace }}
        {{- if not (hasKey (include "chatelaine.config" $ | fromYaml) "slack") }}
        {{- $rules = regexReplaceAll "`/([^`]+)` in Slack" $rules "`chatelaine ${1}`" }}
        {{- end }}
        {{- range fromYamlArray $rules }}
        {{- $annotations := omit .annotations "runbook_url" }}
        {{- if $runbooks }}
        {{- $_ := set $annotations "runbook_url" (printf "%s/%s" $runbooks .annotations.runbook_url) }}
        {{- end }}
        - {{ set . "annotations" $annotations | toYaml | nindent 10 | trim }}
        {{- end }}
{{- end }}
{{- if .dashboard.enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- merge (include "chatelaine.selector" $ | fromYaml) .dashboard.labels (include "chatelaine.labels" $ | fromYaml) | toYaml | nindent 4 }}
data:
  # The sidecar writes all dashboards to one directory, so the file name must be unique.
  {{ $name }}.json: |
    {{- $.Files.Get "files/dashboard.json" | nindent 4 }}
{{- end }}
{{- end }}
{{- end }}
