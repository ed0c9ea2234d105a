{{- if and (gt (int .Values.replicas) 1) (not (include "chatelaine.isRemote" .)) -}}
# Keeps one pod running while a node is drained. That pod resumes any interrupted operations.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "chatelaine.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "chatelaine.labels" . | nindent 4 }}
spec:
  minAvailable: 1
  selector:
    matchLabels:
      {{- include "chatelaine.selector" . | nindent 6 }}
{{- end }}
