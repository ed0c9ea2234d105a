{{- with include "chatelaine.worker" . | fromYaml -}}
{{- $urls := list $.Values.config.vault.address -}}
{{- range $.Values.config.vaults }}{{ $urls = append $urls .address }}{{ end -}}
{{- with $.Values.config.proxy }}{{ if has "vault" .for }}{{ $urls = append $urls .url }}{{ end }}{{ end -}}
# No ingress. Egress only to DNS and Vault. For a Vault outside the cluster, that means its port on any host.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: worker
  namespace: {{ .namespace }}
  labels:
    app.kubernetes.io/name: chatelaine-worker
    {{- include "chatelaine.userLabels" (dict "root" $ "indent" 4) }}
spec:
  podSelector: {}
  policyTypes: [Ingress, Egress]
  egress:
    - ports:
        - { port: 53, protocol: UDP }
        - { port: 53, protocol: TCP }
    {{- include "chatelaine.egress" $urls | trim | nindent 4 }}
    {{- with $.Values.networkPolicy.jobEgress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
