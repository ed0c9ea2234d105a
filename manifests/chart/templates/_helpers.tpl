{{/* The name of the chart's objects. A release name that contains "chatelaine" is used as it is. */}}
{{- define "chatelaine.fullname" -}}
{{- $name := ternary .Release.Name (printf "%s-%s" .Release.Name .Chart.Name) (contains .Chart.Name .Release.Name) -}}
{{- .Values.fullnameOverride | default $name | trunc 40 | trimSuffix "-" -}}
{{- end }}

{{- define "chatelaine.selector" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "chatelaine.labels" -}}
{{- include "chatelaine.selector" . -}}
{{- include "chatelaine.userLabels" (dict "root" . "indent" 0) -}}
{{- end }}

{{/* commonLabels, and podLabels if isPod is set. Takes root and indent. */}}
{{- define "chatelaine.userLabels" -}}
{{- $labels := deepCopy (.root.Values.commonLabels | default dict) -}}
{{- if .isPod }}{{ range $key, $value := .root.Values.podLabels }}{{ $_ := set $labels $key $value }}{{ end }}{{ end -}}
{{- range list "app.kubernetes.io/name" "app.kubernetes.io/instance" "pod-security.kubernetes.io/enforce" "chatelaine.dev/issuer" -}}
{{- if hasKey $labels . }}{{ fail (printf "commonLabels and podLabels can't set %s, because the chart depends on it" .) }}{{ end -}}
{{- end -}}
{{- if $labels }}{{ toYaml $labels | nindent (int .indent) }}{{ end -}}
{{- end }}

{{/* Takes a list of two maps. Each field of the second replaces that of the first, and null removes it. */}}
{{- define "chatelaine.override" -}}
{{- $result := first . -}}
{{- range $key, $value := last . -}}
{{- if kindIs "invalid" $value }}{{ $_ := unset $result $key }}{{ else }}{{ $_ := set $result $key $value }}{{ end -}}
{{- end -}}
{{- toYaml $result -}}
{{- end }}

{{/* A pod's securityContext and priorityClassName. Takes root, id (of the user and group), and optionally more defaults. */}}
{{- define "chatelaine.podSettings" -}}
{{- $context := merge (dict "runAsNonRoot" true "seccompProfile" (dict "type" "RuntimeDefault")) (.more | default dict) -}}
{{- if ne (toString .root.Values.fixedUserIds) "false" -}}
{{- $context = merge $context (dict "runAsUser" .id "runAsGroup" .id "fsGroup" .id) -}}
{{- end -}}
securityContext:
  {{- include "chatelaine.override" (list $context (.root.Values.podSecurityContext | default dict)) | nindent 2 }}
{{- with .root.Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- end }}

{{- define "chatelaine.securityContext" -}}
{{- $context := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL")) -}}
{{- include "chatelaine.override" (list $context (.Values.securityContext | default dict)) -}}
{{- end }}

{{/* Not empty if this release only gives access to a bot that runs in another cluster. */}}
{{- define "chatelaine.isRemote" -}}
{{- if (.Values.remoteCluster | default dict).enabled }}true{{ end -}}
{{- end }}

{{/* Maps each remote cluster in the configuration to the Secret that contains its credentials. */}}
{{- define "chatelaine.clusterSecrets" -}}
{{- $names := .Values.clusterSecrets | default dict -}}
{{- $secrets := dict -}}
{{- range .Values.config.clusters -}}
{{- if not .local -}}
{{- $_ := set $secrets .name (get $names .name | default (printf "%s-cluster-%s" (include "chatelaine.fullname" $) .name)) -}}
{{- end -}}
{{- end -}}
{{- range $name, $_ := $names -}}
{{- if not (hasKey $secrets $name) -}}
{{- fail (printf "clusterSecrets names %s, which is not a remote cluster in config.clusters" $name) -}}
{{- end -}}
{{- end -}}
{{- toYaml $secrets -}}
{{- end }}

{{/* The bot's configuration: .Values.config plus the release namespace. */}}
{{- define "chatelaine.config" -}}
{{- $config := deepCopy .Values.config -}}
{{- if eq (toString (.Values.slack | default dict).enabled) "false" }}{{ $_ := unset $config "slack" }}{{ end -}}
{{- $kubernetes := $config.kubernetes | default dict -}}
{{- if ne (default .Release.Namespace $kubernetes.namespace) .Release.Namespace -}}
{{- fail "config.kubernetes.namespace must be the release namespace, so leave it out" -}}
{{- end -}}
{{- $_ := set $config "kubernetes" (merge (dict "namespace" .Release.Namespace) $kubernetes) -}}
{{- if and .Values.snapshots.enabled (not (hasKey $config "recovery")) -}}
{{- $_ := set $config "recovery" (dict "snapshots" dict) -}}
{{- end -}}
{{- $hasWorker := (.Values.worker | default dict).enabled -}}
{{- if and $hasWorker (not (hasKey $config "worker")) -}}
{{- $_ := set $config "worker" dict -}}
{{- else if and (not $hasWorker) (hasKey $config "worker") -}}
{{- fail "config.worker requires worker.enabled" -}}
{{- end -}}
{{- range $list := list "issuers" "checks" -}}
{{- if get ($config.worker | default dict) $list }}{{ fail (printf "move config.worker.%s to worker.%s" $list $list) }}{{ end -}}
{{- with get ($.Values.worker | default dict) $list -}}
{{- if not $hasWorker }}{{ fail (printf "worker.%s requires worker.enabled" $list) }}{{ end -}}
{{- $_ := set $config.worker $list . -}}
{{- end -}}
{{- end -}}
{{- toYaml $config -}}
{{- end }}

{{/* The namespace and name of the snapshot CronJob. Empty if the configuration has no `recovery` section. */}}
{{- define "chatelaine.snapshots" -}}
{{- $config := include "chatelaine.config" . | fromYaml -}}
{{- if and (hasKey $config "recovery") (not (include "chatelaine.isRemote" .)) -}}
namespace: {{ dig "recovery" "snapshots" "namespace" "vault-snapshots" $config }}
name: {{ dig "recovery" "snapshots" "cronJob" "vault-snapshots" $config }}
{{- end -}}
{{- end }}

{{/* The namespace and name of the worker's CronJob, and its Vault role. Empty if the worker isn't enabled. */}}
{{- define "chatelaine.worker" -}}
{{- $config := include "chatelaine.config" . | fromYaml -}}
{{- if and (hasKey $config "worker") (not (include "chatelaine.isRemote" .)) -}}
namespace: {{ dig "worker" "namespace" "chatelaine-worker" $config | quote }}
name: restore
role: {{ dig "worker" "role" "chatelaine-restore" $config | quote }}
{{- end -}}
{{- end }}

{{- define "chatelaine.image" -}}
{{- printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote -}}
{{- end }}

{{/* The public endpoints. Each has its own port, so that exposing one doesn't expose the health checks. */}}
{{- define "chatelaine.endpoints" -}}
{{- $config := include "chatelaine.config" . | fromYaml -}}
{{- $page := dig "web" "page" dict $config -}}
{{- $webhook := dig "git" "webhook" dict $config -}}
{{- if $page }}
page:
  port: {{ $page.port | default 8081 }}
  path: /value
  pathType: Prefix
  host: {{ (urlParse $page.publicUrl).host | quote }}
{{- end }}
{{- if $webhook }}
webhook:
  port: {{ $webhook.port | default 8082 }}
  path: /webhook
  pathType: Exact
  host: {{ .Values.webhook.host | quote }}
{{- end }}
{{- if eq (dig "slack" "mode" "socket" $config) "http" }}
slack:
  port: {{ dig "slack" "port" 3000 $config }}
  path: /slack/events
  pathType: Exact
  host: {{ .Values.slack.host | quote }}
{{- end }}
{{- end }}

{{/* The metrics port. Empty if metrics are disabled. */}}
{{- define "chatelaine.metricsPort" -}}
{{- $web := (include "chatelaine.config" . | fromYaml).web -}}
{{- if hasKey $web "metrics" }}{{ dig "metrics" "port" 8083 $web }}{{ end -}}
{{- end }}

{{/*
NetworkPolicy egress rules for a list of URLs. For an in-cluster Service, the rule allows every port in its namespace,
because policies match the pod's port, which may differ from the Service's. For the same reason, OpenShift's DNS and
URLs that Traefik or Envoy Gateway may serve need rules of their own, which apply only to those pods. A host such as
`grafana.monitoring` may be a Service or a server outside the cluster, so it gets the rules for both.
*/}}
{{- define "chatelaine.egress" -}}
{{- $namespaces := list -}}
{{- $ports := list -}}
{{- $traefikPorts := list -}}
{{- $envoyPorts := list -}}
{{- range . -}}
{{- $url := urlParse . -}}
{{- $host := regexReplaceAll ":[0-9]+$" $url.host "" -}}
{{- if regexMatch "\\.svc(\\.|$)" $host -}}
{{- $namespaces = append $namespaces (regexReplaceAll "^(?:.*\\.)?([a-z0-9-]+)\\.svc(?:\\..*)?$" $host "${1}") -}}
{{- else -}}
{{- $usual := get (dict "https" "443" "postgresql" "5432" "postgres" "5432" "mariadb" "3306" "mysql" "3306" "redis" "6379" "rediss" "6379") $url.scheme | default "80" -}}
{{- $ports = append $ports (regexFind ":[0-9]+$" $url.host | trimPrefix ":" | default $usual) -}}
{{- if ne $host "github.com" -}}
{{- $traefikPorts = append $traefikPorts (get (dict "443" "8443" "80" "8000") (last $ports)) -}}
{{- /* Envoy Gateway adds 10000 to a privileged port. */ -}}
{{- if lt (atoi (last $ports)) 1024 }}{{ $envoyPorts = append $envoyPorts (add 10000 (atoi (last $ports))) }}{{ end -}}
{{- end -}}
{{- if and (regexMatch "^[a-z0-9-]+\\.[a-z]([a-z0-9-]{0,61}[a-z0-9])?$" $host) (not (regexMatch "\\.(com|org|net|io)$" $host)) -}}
{{- $namespaces = append $namespaces (last (splitList "." $host)) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- range $namespaces | uniq }}
- to:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: {{ . | quote }}
{{- end }}
{{- with $ports | uniq }}
- ports:
    {{- range . }}
    - { port: {{ . }}, protocol: TCP }
    {{- end }}
{{- end }}
{{- with $traefikPorts | compact | uniq }}
- to:
    - namespaceSelector: {}
      podSelector:
        matchLabels:
          app.kubernetes.io/name: traefik
  ports:
    {{- range . }}
    - { port: {{ . }}, protocol: TCP }
    {{- end }}
{{- end }}
{{- with $envoyPorts | uniq }}
- to:
    - namespaceSelector: {}
      podSelector:
        matchLabels:
          app.kubernetes.io/name: envoy
          app.kubernetes.io/managed-by: envoy-gateway
  ports:
    {{- range . }}
    - { port: {{ . }}, protocol: TCP }
    {{- end }}
{{- end }}
- to:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: openshift-dns
  ports:
    - { port: 5353, protocol: UDP }
    - { port: 5353, protocol: TCP }
{{- end }}
