{{- with include "chatelaine.worker" . | fromYaml -}}
{{ include "chatelaine.workerTask" (merge (dict "root" $ "task" "restore") .) }}
{{- end }}
