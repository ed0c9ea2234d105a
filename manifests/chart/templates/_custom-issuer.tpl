{{/*
The mounts, volumes and sidecar of a custom issuer's pod. Takes root, and the worker's settings for the issuer. Only the
sidecar gets the admin Secret, and only the worker gets the token for Vault. The caller appends to `volumes`.
*/}}
{{- define "chatelaine.customIssuer" -}}
{{- $root := .root -}}
{{- with .settings -}}
{{- $image := required (printf "worker.issuers: %s needs an image" .name) .image -}}
{{- $command := required (printf "worker.issuers: %s needs a command" .name) .command -}}
{{- $env := dict "HOME" "/tmp" "ISSUER_ADMIN" .credentialDirectory "ISSUER_URL" .url "ISSUER_CA" .caCertificates "ISSUER_OPTIONS" (.options | default dict | toJson) -}}
{{- $_ := set $env "ISSUER_DISABLES" (ne (toString .deleteAfter) "0" | toString) -}}
volumeMounts:
  - { name: calls, mountPath: {{ .callDirectory }} }
initContainers:
  - name: issuer
    image: {{ quote $image }}
    restartPolicy: Always
    command: [sh, -c, {{ $root.Files.Get "files/serve-issuer.sh" | quote }}, serve-issuer, {{ .callDirectory }}]
    args: {{ toJson $command }}
    env:
      {{- range $name, $value := $env }}
      - { name: {{ $name }}, value: {{ $value | default "" | replace "$" "$$" | quote }} }
      {{- end }}
    resources:
      {{- include "chatelaine.jobResources" (list "512Mi" $root.Values.worker.resources) | nindent 6 }}
    securityContext:
      {{- include "chatelaine.securityContext" $root | nindent 6 }}
    volumeMounts:
      - { name: admin, mountPath: {{ .credentialDirectory }}, readOnly: true }
      - { name: calls, mountPath: {{ .callDirectory }} }
      - { name: tmp, mountPath: /tmp }
volumes:
  - name: calls
    emptyDir: { medium: Memory, sizeLimit: 8Mi }
  - name: tmp
    emptyDir: { medium: Memory, sizeLimit: 64Mi }
{{- end }}
{{- end }}
