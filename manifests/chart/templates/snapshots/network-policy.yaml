{{- with and .Values.snapshots.enabled (include "chatelaine.snapshots" . | fromYaml) -}}
# No ingress. Egress only to DNS and Vault. The node mounts the volume, so the pod needs no access to the storage.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ .name }}
  namespace: {{ .namespace }}
  labels:
    app.kubernetes.io/name: vault-snapshots
    {{- include "chatelaine.userLabels" (dict "root" $ "indent" 4) }}
spec:
  podSelector: {}
  policyTypes: [Ingress, Egress]
  egress:
    - ports:
        - { port: 53, protocol: UDP }
        - { port: 53, protocol: TCP }
    {{- include "chatelaine.egress" (list $.Values.snapshots.address) | trim | nindent 4 }}
    {{- with $.Values.networkPolicy.jobEgress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
