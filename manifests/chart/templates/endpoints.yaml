{{- if not (include "chatelaine.isRemote" .) -}}
{{- $endpoints := include "chatelaine.endpoints" . | fromYaml -}}
{{- range $name, $key := dict "page" "web.page" "webhook" "git.webhook" "slack" "slack.mode: http" -}}
{{- $values := index $.Values $name -}}
{{- if and (or $values.ingress.enabled $values.route.enabled) (not (hasKey $endpoints $name)) -}}
{{- fail (printf "%s has an Ingress or HTTPRoute enabled, but config has no %s" $name $key) -}}
{{- end -}}
{{- end -}}
{{- range $name, $endpoint := $endpoints }}
{{- $values := index $.Values $name }}
{{- $fullname := printf "%s-%s" (include "chatelaine.fullname" $) $name }}
---
{{- if eq $name "page" }}
# Disable access logging for /value/* on your ingress. These URLs act as credentials for ten minutes.
{{- end }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $fullname }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "chatelaine.labels" $ | nindent 4 }}
spec:
  selector:
    {{- include "chatelaine.selector" $ | nindent 4 }}
  ports:
    - { name: {{ $name }}, port: 80, targetPort: {{ $name }} }
{{- if or $values.ingress.enabled $values.route.enabled }}
{{- $host := required (printf "%s.host is needed to reach it from outside" $name) $endpoint.host }}
{{- with $values.ingress }}{{ if .enabled }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ $fullname }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "chatelaine.labels" $ | nindent 4 }}
  {{- with .annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with .className }}
  ingressClassName: {{ . }}
  {{- end }}
  tls:
    - { hosts: [{{ $host }}], secretName: {{ .tlsSecret | default (printf "%s-tls" $fullname) }} }
  rules:
    - host: {{ $host }}
      http:
        paths:
          - path: {{ $endpoint.path }}
            pathType: {{ $endpoint.pathType }}
            backend: { service: { name: {{ $fullname }}, port: { name: {{ $name }} } } }
{{- end }}{{ end }}
{{- with $values.route }}{{ if .enabled }}
---
# Configure TLS on the Gateway's listener.
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: {{ $fullname }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "chatelaine.labels" $ | nindent 4 }}
  {{- with .annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  parentRefs:
    {{- required (printf "%s.route.parentRefs names no gateway" $name) .parentRefs | toYaml | nindent 4 }}
  hostnames: [{{ $host }}]
  rules:
    - matches:
        - path: { type: {{ ternary "PathPrefix" "Exact" (eq $endpoint.pathType "Prefix") }}, value: {{ $endpoint.path }} }
      backendRefs: [{ name: {{ $fullname }}, port: 80 }]
{{- end }}{{ end }}
{{- end }}
{{- end }}
{{- end }}
