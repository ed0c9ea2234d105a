{{- with and .Values.snapshots.enabled (not .Values.snapshots.volume.existingClaim) (include "chatelaine.snapshots" . | fromYaml) -}}
{{- $volume := $.Values.snapshots.volume -}}
# Use storage that is independent of Vault's disks and nodes, so that one failure can't destroy both.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ .name }}
  namespace: {{ .namespace }}
  labels:
    app.kubernetes.io/name: vault-snapshots
    {{- include "chatelaine.userLabels" (dict "root" $ "indent" 4) }}
  annotations:
    helm.sh/resource-policy: keep
spec:
  storageClassName: {{ required "snapshots.volume requires an existingClaim or a storageClassName. Use storage that is independent of Vault's" $volume.storageClassName }}
  accessModes: {{ toJson $volume.accessModes }}
  resources:
    requests:
      storage: {{ $volume.size }}
{{- end }}
