{{- if and .Values.networkPolicy.enabled (not (include "chatelaine.isRemote" .)) -}}
{{- $config := include "chatelaine.config" . | fromYaml -}}
{{- $ports := list -}}
{{- range include "chatelaine.endpoints" . | fromYaml }}{{ $ports = append $ports .port }}{{ end -}}
{{- $urls := list $config.vault.address -}}
{{- range $config.vault.replicas }}{{ $urls = append $urls .address }}{{ end -}}
{{- range $config.vaults -}}
{{- $urls = append $urls .address -}}
{{- range .replicas }}{{ $urls = append $urls .address }}{{ end -}}
{{- end -}}
{{- range $config.clusters }}{{ with .server }}{{ $urls = append $urls . }}{{ end }}{{ end -}}
{{- with $config.git }}{{ $urls = append $urls (.address | default "https://github.com") }}{{ end -}}
{{- with dig "alerts" "alertmanager" "url" nil $config }}{{ $urls = concat $urls (kindIs "slice" . | ternary . (list .)) }}{{ end -}}
{{- with $config.proxy }}{{ $urls = append $urls .url }}{{ end -}}
# Ingress: health checks and the configured endpoints. Egress: DNS, Vault, the Git host, Alertmanager, the API server and HTTPS.
# Slack has no fixed IP addresses. If your network plugin supports DNS-based rules, use them to restrict HTTPS.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "chatelaine.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "chatelaine.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "chatelaine.selector" . | nindent 6 }}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports:
        - { port: {{ $config.web.port }}, protocol: TCP }
    {{- with $ports }}
    - ports:
        {{- range . }}
        - { port: {{ . }}, protocol: TCP }
        {{- end }}
      {{- with $.Values.networkPolicy.from }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- end }}
    {{- with include "chatelaine.metricsPort" . }}
    # Metrics reveal when Vault is sealed, so only Prometheus can read them.
    - ports:
        - { port: {{ . }}, protocol: TCP }
      from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: {{ $.Values.metrics.prometheusNamespace }}
    {{- end }}
  egress:
    - ports:
        - { port: 53, protocol: UDP }
        - { port: 53, protocol: TCP }
        - { port: 443, protocol: TCP }
        # The API server's target port, for network plugins that apply policies after Service translation.
        - { port: {{ .Values.networkPolicy.apiServerPort | default 6443 }}, protocol: TCP }
    {{- if not .Values.networkPolicy.apiServerPort }}
    {{- $api := lookup "discovery.k8s.io/v1" "EndpointSlice" "default" "kubernetes" }}
    {{- range $api.ports }}
    {{- if and $api.endpoints (not (has (int .port) (list 443 6443))) }}
    # This cluster's API server listens on another port.
    - ports:
        - { port: {{ .port }}, protocol: TCP }
      to:
        {{- range $api.endpoints }}
        - ipBlock: { cidr: "{{ first .addresses }}/{{ ternary 128 32 (eq $api.addressType "IPv6") }}" }
        {{- end }}
    {{- end }}
    {{- end }}
    {{- end }}
    {{- include "chatelaine.egress" $urls | trim | nindent 4 }}
    {{- with .Values.networkPolicy.egress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
