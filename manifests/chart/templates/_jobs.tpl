{{/* Lets the bot read and create Jobs in one namespace. Takes root, namespace, and role (a suffix for its name). */}}
{{- define "chatelaine.jobRole" -}}
{{- $root := .root -}}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "chatelaine.fullname" $root }}-{{ .role }}
  namespace: {{ .namespace }}
  labels:
    {{- include "chatelaine.labels" $root | nindent 4 }}
rules:
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [get, list, create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "chatelaine.fullname" $root }}-{{ .role }}
  namespace: {{ .namespace }}
  labels:
    {{- include "chatelaine.labels" $root | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "chatelaine.fullname" $root }}-{{ .role }}
subjects:
  - kind: ServiceAccount
    name: {{ include "chatelaine.fullname" $root }}
    namespace: {{ $root.Release.Namespace }}
{{- end }}

{{/*
An admission policy that limits the bot to copies of a CronJob's Job. It takes:
  root, policy     the chart's context, and a suffix for the policy's name
  purpose          what the CronJob is called in messages
  parameters       optional: the pod annotations that the bot may set, each with a pattern for its value. The CronJob
                   must have no pod annotations of its own.
  maxLength        optional: the length limit for a parameter
  outlastsOthers   optional: makes Argo CD create the object before it updates the others, and remove it only afterwards
*/}}
{{- define "chatelaine.jobPolicy" -}}
{{- $root := .root -}}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
{{ include "chatelaine.jobPolicyMetadata" (list . .policy) }}
spec:
  # Deny the request if the policy can't be evaluated. This affects only the bot.
  failurePolicy: Fail
  paramKind:
    apiVersion: batch/v1
    kind: CronJob
  matchConstraints:
    resourceRules:
      - apiGroups: [batch]
        apiVersions: ['*']
        operations: ['*']
        resources: ['*/*']
  matchConditions:
    - name: asked-by-chatelaine
      expression: request.userInfo.username == 'system:serviceaccount:{{ $root.Release.Namespace }}:{{ include "chatelaine.fullname" $root }}'
  variables:
    - name: isNewJob
      expression: >-
        request.operation == 'CREATE' && request.resource.resource == 'jobs' &&
        (!has(request.subResource) || request.subResource == '')
    - name: wanted
      expression: dyn(params.spec.jobTemplate)
    - name: wantedMetadata
      expression: 'has(variables.wanted.metadata) ? variables.wanted.metadata : dyn({})'
    - name: metadata
      expression: 'variables.isNewJob ? dyn(object.metadata) : dyn({})'
    - name: spec
      expression: 'variables.isNewJob ? dyn(object.spec) : dyn({})'
    - name: pods
      expression: 'variables.isNewJob ? dyn(object.spec.template) : dyn({})'
    - name: podMetadata
      expression: 'has(variables.pods.metadata) ? variables.pods.metadata : dyn({})'
    - name: podLabels
      expression: 'has(variables.podMetadata.labels) ? variables.podMetadata.labels : dyn({})'
    - name: wantedPodMetadata
      expression: 'has(variables.wanted.spec.template.metadata) ? variables.wanted.spec.template.metadata : dyn({})'
    - name: wantedPodLabels
      expression: 'has(variables.wantedPodMetadata.labels) ? variables.wantedPodMetadata.labels : dyn({})'
    # The labels that the API server derives from the Job's UID and name.
    - name: ownLabels
      expression: >-
        variables.isNewJob ? dyn({
        'batch.kubernetes.io/controller-uid': object.metadata.uid, 'controller-uid': object.metadata.uid,
        'batch.kubernetes.io/job-name': object.metadata.name, 'job-name': object.metadata.name}) : dyn({})
    - name: defaults
      expression: >-
        dyn({'parallelism': dyn(1), 'completions': dyn(1), 'completionMode': dyn('NonIndexed'),
        'backoffLimit': dyn(6), 'suspend': dyn(false), 'manualSelector': dyn(false),
        'podReplacementPolicy': dyn('TerminatingOrFailed')})
    {{- with .parameters }}
    - name: parameters
      expression: {{ toJson . | squote }}
    {{- end }}
  validations:
    - expression: variables.isNewJob
      message: chatelaine may only create Jobs, and may not change or delete Jobs or CronJobs
    - expression: >-
        !variables.isNewJob || (object.metadata.namespace == params.metadata.namespace &&
        object.metadata.name.matches('^' + params.metadata.name + '-asked-[a-z0-9]{8,24}$'))
      message: chatelaine may only create a Job in the namespace of the {{ .purpose }} CronJob, with the required name prefix
    - expression: >-
        !variables.isNewJob || (variables.metadata.all(k, k in ['name', 'namespace', 'uid', 'creationTimestamp',
        'generation', 'managedFields', 'labels', 'annotations', 'ownerReferences']) &&
        (has(variables.metadata.labels) ? variables.metadata.labels : dyn({})) ==
        (has(variables.wantedMetadata.labels) ? variables.wantedMetadata.labels : dyn({})) &&
        (has(variables.metadata.annotations) ? variables.metadata.annotations : dyn({})) ==
        (has(variables.wantedMetadata.annotations) ? variables.wantedMetadata.annotations : dyn({})))
      message: the Job metadata must match the CronJob's jobTemplate
    - expression: >-
        !variables.isNewJob || (has(object.metadata.ownerReferences) &&
        dyn(object.metadata.ownerReferences) == dyn([{'apiVersion': dyn('batch/v1'), 'kind': dyn('CronJob'),
        'name': dyn(params.metadata.name), 'uid': dyn(params.metadata.uid), 'controller': dyn(true)}]))
      message: the {{ .purpose }} CronJob must be the only owner of the Job
    - expression: >-
        !variables.isNewJob || (variables.spec.all(k, k in ['template', 'selector'] ||
        (k in variables.wanted.spec ? variables.spec[k] == variables.wanted.spec[k] :
        k in variables.defaults && variables.spec[k] == variables.defaults[k])) &&
        variables.wanted.spec.all(k, k in variables.spec))
      message: the Job spec must match the CronJob's jobTemplate
    - expression: >-
        !variables.isNewJob || (has(object.spec.selector) &&
        dyn(object.spec.selector) == dyn({'matchLabels':
        {'batch.kubernetes.io/controller-uid': object.metadata.uid}}))
      message: the Job selector must only match its own pods
    - expression: '!variables.isNewJob || variables.pods.spec == variables.wanted.spec.template.spec'
      message: the pod spec must match the CronJob's jobTemplate
    - expression: >-
        !variables.isNewJob || (variables.pods.all(k, k in ['metadata', 'spec']) &&
        variables.podMetadata.all(k, k in ['labels', 'creationTimestamp'{{ if .parameters }}, 'annotations'{{ end }}] ||
        (k in variables.wantedPodMetadata && variables.podMetadata[k] == variables.wantedPodMetadata[k])) &&
        variables.wantedPodMetadata.all(k, k in ['labels', 'creationTimestamp'] || k in variables.podMetadata) &&
        variables.podLabels.all(k, k in variables.ownLabels ? variables.podLabels[k] == variables.ownLabels[k] :
        k in variables.wantedPodLabels && variables.podLabels[k] == variables.wantedPodLabels[k]) &&
        variables.wantedPodLabels.all(k, k in variables.podLabels))
      message: the pod metadata must match the CronJob's jobTemplate
    {{- with .parameters }}
    - expression: >-
        !variables.isNewJob || !has(variables.podMetadata.annotations) ||
        variables.podMetadata.annotations.all(k, k in variables.parameters &&
        size(variables.podMetadata.annotations[k]) <= {{ $.maxLength | default 512 }} &&
        variables.podMetadata.annotations[k].matches(variables.parameters[k]))
      message: the pod annotations must be valid parameters
    {{- end }}
{{- end }}

{{/* Takes a list: the arguments of chatelaine.jobPolicy, and a suffix for the object's name. */}}
{{- define "chatelaine.jobPolicyMetadata" -}}
metadata:
  name: {{ include "chatelaine.fullname" (first .).root }}-{{ last . }}
  labels:
    {{- include "chatelaine.labels" (first .).root | nindent 4 }}
  {{- if (first .).outlastsOthers }}
  annotations:
    argocd.argoproj.io/sync-options: PruneLast=true
    argocd.argoproj.io/sync-wave: '-1'
  {{- end }}
{{- end }}

{{/* The metadata of an object that Helm, Flux and Argo CD never remove. Takes a list: the chart's context, and a name. */}}
{{- define "chatelaine.keptMetadata" -}}
metadata:
  name: {{ last . }}
  labels:
    {{- include "chatelaine.labels" (first .) | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    argocd.argoproj.io/compare-options: IgnoreExtraneous
{{- end }}

{{- define "chatelaine.issuerSelector" -}}
objectSelector:
  matchExpressions:
    - { key: chatelaine.dev/issuer, operator: {{ .operator }}, values: {{ toJson .values }} }
{{- end }}

{{/*
Binds such a policy to a CronJob. It takes the arguments of chatelaine.jobPolicy, and:
  namespace, name  the CronJob
  binding          optional: a suffix for the bindings' names, if the policy has several CronJobs
  exempt           optional: another such CronJob, whose namespace is left to its own policy
  issuers          optional: the `operator` and `values` that select Jobs by their issuer label
*/}}
{{- define "chatelaine.jobBindings" -}}
{{- $root := .root -}}
{{- $binding := .binding | default .policy -}}
---
# The API server looks up the CronJob before it checks who made the request. With Deny, a missing CronJob would
# therefore block everyone's Jobs and CronJobs in the whole cluster.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
{{ include "chatelaine.jobPolicyMetadata" (list . $binding) }}
spec:
  policyName: {{ include "chatelaine.fullname" $root }}-{{ .policy }}
  paramRef:
    name: {{ .name }}
    namespace: {{ .namespace }}
    parameterNotFoundAction: Allow
  {{- if or .exempt .issuers }}
  # Another policy of this kind applies to the remaining Jobs.
  matchResources:
  {{- end }}
  {{- with .issuers }}{{ include "chatelaine.issuerSelector" . | nindent 4 }}{{ end }}
  {{- with .exempt }}
    namespaceSelector:
      matchExpressions:
        - { key: kubernetes.io/metadata.name, operator: NotIn, values: [{{ .namespace }}] }
  {{- end }}
  validationActions: [Deny]
---
# While the CronJob is missing, this denies all new Jobs in its namespace.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
{{ include "chatelaine.jobPolicyMetadata" (list . (printf "%s-strict" $binding)) }}
spec:
  policyName: {{ include "chatelaine.fullname" $root }}-{{ .policy }}
  paramRef:
    name: {{ .name }}
    namespace: {{ .namespace }}
    parameterNotFoundAction: Deny
  matchResources:
    {{- with .issuers }}{{ include "chatelaine.issuerSelector" . | nindent 4 }}{{ end }}
    namespaceSelector:
      matchExpressions:
        - { key: kubernetes.io/metadata.name, operator: In, values: [{{ .namespace }}] }
    resourceRules:
      - { apiGroups: [batch], apiVersions: ['*'], operations: [CREATE], resources: [jobs] }
  validationActions: [Deny]
{{- end }}

{{/* The resources of a Job's container. Takes a list: its default memory limit, and the user's `resources`. */}}
{{- define "chatelaine.jobResources" -}}
{{- $defaults := dict "requests" (dict "cpu" "25m" "memory" "64Mi") "limits" (dict "memory" (first .)) -}}
{{- toYaml (mergeOverwrite $defaults (last . | default dict)) -}}
{{- end }}
