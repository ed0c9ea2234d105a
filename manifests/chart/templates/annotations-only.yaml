# Limits the bot's `patch` permission. Without this policy, the bot could add any Secret to a Deployment, point an
# ExternalSecret at any Vault path, or make a store send its token to another server.
#
# The bot can change only these fields:
# - ExternalSecret: the `force-sync` annotation. External Secrets copies annotations to the Secret, so no others are
#   allowed.
# - SecretStore, ClusterSecretStore: the `chatelaine.dev/look-again` annotation, which triggers a revalidation.
# - Kustomization, GitRepository: the `reconcile.fluxcd.io/requestedAt` annotation, like `flux reconcile`.
# - Application, ApplicationSet: Argo CD's refresh annotation. An Application has no status subresource, so `patch`
#   would otherwise reach its spec, its status, and the `operation` field that starts a sync.
# - Certificate status: the Issuing condition, like `cmctl renew`. Other status fields select the next private key.
# - Workloads: the `chatelaine.dev/restarted-by` annotation in the pod template, which restarts the pods.
# - Argo Rollout: `spec.restartAt`, like `kubectl argo rollouts restart`.
#
# A denial returns HTTP 422, whereas missing RBAC returns 403. The bot checks that the policy is enforced by dry-running
# a forbidden change, and doesn't restart or sync anything unless it gets a 422.
# The rules iterate over all keys, so they also cover fields that Kubernetes adds later. If a mutating webhook changes
# these objects, exclude the bot's requests from it. Otherwise, the policy denies them.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ include "chatelaine.fullname" . }}-annotations-only
  labels:
    {{- include "chatelaine.labels" . | nindent 4 }}
spec:
  # Deny the request if the policy can't be evaluated. This affects only the bot.
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [external-secrets.io]
        apiVersions: ['*']
        operations: ['*']
        resources: ['*/*']
      - apiGroups: [apps, argoproj.io]
        apiVersions: ['*']
        operations: ['*']
        resources: ['*/*']
      - apiGroups: [kustomize.toolkit.fluxcd.io, source.toolkit.fluxcd.io]
        apiVersions: ['*']
        operations: ['*']
        resources: ['*/*']
      - apiGroups: [cert-manager.io]
        apiVersions: ['*']
        operations: ['*']
        resources: ['*/*']
  matchConditions:
    - name: asked-by-chatelaine
      expression: request.userInfo.username == 'system:serviceaccount:{{ .Release.Namespace }}:{{ include "chatelaine.fullname" . }}'
  variables:
    - name: isSecret
      expression: request.resource.resource == 'externalsecrets'
    - name: isStore
      expression: request.resource.resource in ['secretstores', 'clustersecretstores']
    - name: isFlux
      expression: request.resource.resource in ['kustomizations', 'gitrepositories']
    - name: isRollout
      expression: request.resource.resource == 'rollouts'
    - name: isArgo
      expression: request.resource.resource in ['applications', 'applicationsets']
    # Excludes subresources (scale, status), creation and all other kinds.
    - name: isUpdate
      expression: >-
        request.operation == 'UPDATE' && (!has(request.subResource) || request.subResource == '') &&
        (variables.isSecret || variables.isStore || variables.isFlux || variables.isArgo ||
        request.resource.resource in ['deployments', 'statefulsets', 'daemonsets', 'rollouts'])
    # The only allowed subresource. A status update can't change the metadata or spec.
    - name: isRenewal
      expression: >-
        request.operation == 'UPDATE' && has(request.subResource) && request.subResource == 'status' &&
        request.resource.resource == 'certificates'
    # The API server maintains a DaemonSet's template generation in an annotation, and ignores the value in a request.
    - name: mayAnnotate
      expression: >-
        variables.isSecret ? ['force-sync'] :
        variables.isStore ? ['chatelaine.dev/look-again'] :
        variables.isFlux ? ['reconcile.fluxcd.io/requestedAt'] :
        request.resource.resource == 'applications' ? ['argocd.argoproj.io/refresh', 'argocd.argoproj.io/hydrate'] :
        request.resource.resource == 'applicationsets' ? ['argocd.argoproj.io/application-set-refresh'] :
        request.resource.resource == 'daemonsets' ? ['deprecated.daemonset.template.generation'] : []
    - name: now
      expression: 'variables.isUpdate && has(object.metadata.annotations) ? dyn(object.metadata.annotations) : dyn({})'
    - name: before
      expression: >-
        variables.isUpdate && has(oldObject.metadata.annotations) ? dyn(oldObject.metadata.annotations) : dyn({})
    - name: isWorkload
      expression: variables.isUpdate && request.resource.group == 'apps'
    - name: template
      expression: 'variables.isWorkload ? dyn(object.spec.template) : dyn({})'
    - name: templateBefore
      expression: 'variables.isWorkload ? dyn(oldObject.spec.template) : dyn({})'
    - name: templateMetadata
      expression: 'has(variables.template.metadata) ? variables.template.metadata : dyn({})'
    - name: templateMetadataBefore
      expression: 'has(variables.templateBefore.metadata) ? variables.templateBefore.metadata : dyn({})'
    - name: templateNow
      expression: 'has(variables.templateMetadata.annotations) ? variables.templateMetadata.annotations : dyn({})'
    - name: templateNowBefore
      expression: >-
        has(variables.templateMetadataBefore.annotations) ? variables.templateMetadataBefore.annotations : dyn({})
    - name: status
      expression: 'variables.isRenewal && has(object.status) ? dyn(object.status) : dyn({})'
    - name: statusBefore
      expression: 'variables.isRenewal && has(oldObject.status) ? dyn(oldObject.status) : dyn({})'
    - name: conditions
      expression: 'has(variables.status.conditions) ? variables.status.conditions : dyn([])'
    - name: conditionsBefore
      expression: 'has(variables.statusBefore.conditions) ? variables.statusBefore.conditions : dyn([])'
  validations:
    - expression: variables.isUpdate || variables.isRenewal
      message: chatelaine may only annotate existing ExternalSecrets, secret stores, workloads and GitOps objects, and renew Certificates
    - expression: >-
        variables.now.all(k, k in variables.mayAnnotate || (k in variables.before && variables.now[k] == variables.before[k])) &&
        variables.before.all(k, k in variables.mayAnnotate || k in variables.now)
      message: chatelaine may only change the annotations force-sync on ExternalSecrets, chatelaine.dev/look-again on secret stores, and the reconcile or refresh annotation on GitOps objects
    # The API server changes the first three fields on every update.
    - expression: >-
        !variables.isUpdate ||
        (dyn(object.metadata).all(k, k in ['managedFields', 'resourceVersion', 'generation', 'annotations'] ||
        (k in dyn(oldObject.metadata) && dyn(object.metadata)[k] == dyn(oldObject.metadata)[k])) &&
        dyn(oldObject.metadata).all(k, k in ['managedFields', 'annotations'] || k in dyn(object.metadata)))
      message: chatelaine may not change labels, owners, finalizers or other metadata
    - expression: '!variables.isUpdate || !variables.isSecret || object.spec == oldObject.spec'
      message: chatelaine may not change the spec of an ExternalSecret
    - expression: '!variables.isUpdate || !variables.isStore || object.spec == oldObject.spec'
      message: chatelaine may not change the spec of a secret store
    - expression: '!variables.isUpdate || !variables.isFlux || object.spec == oldObject.spec'
      message: chatelaine may not change the spec of a Flux object
    - expression: >-
        !variables.isUpdate || !variables.isArgo ||
        (dyn(object).all(k, k == 'metadata' || (k in dyn(oldObject) && dyn(object)[k] == dyn(oldObject)[k])) &&
        dyn(oldObject).all(k, k in dyn(object)))
      message: chatelaine may not change the spec, operation or status of an Argo CD object
    - expression: >-
        variables.status.all(k, k == 'conditions' ||
        (k in variables.statusBefore && variables.status[k] == variables.statusBefore[k])) &&
        variables.statusBefore.all(k, k == 'conditions' || k in variables.status)
      message: chatelaine may only change the conditions in a Certificate's status
    - expression: >-
        variables.conditions.filter(c, c.type != 'Issuing') == variables.conditionsBefore.filter(c, c.type != 'Issuing') &&
        variables.conditions.all(c, c.type != 'Issuing' || c in variables.conditionsBefore ||
        (c.status == 'True' && c.reason == 'ManuallyTriggered')) &&
        variables.conditionsBefore.all(c, c.type != 'Issuing' || variables.conditions.exists(d, d.type == 'Issuing'))
      message: chatelaine may only set the Issuing condition of a Certificate, to trigger a renewal
    - expression: >-
        !variables.isWorkload ||
        (dyn(object.spec).all(k, k == 'template' ||
        (k in dyn(oldObject.spec) && dyn(object.spec)[k] == dyn(oldObject.spec)[k])) &&
        dyn(oldObject.spec).all(k, k in dyn(object.spec)))
      message: chatelaine may not change the spec of a workload
    - expression: >-
        !variables.isUpdate || !variables.isRollout ||
        (dyn(object.spec).all(k, k == 'restartAt' ||
        (k in dyn(oldObject.spec) && dyn(object.spec)[k] == dyn(oldObject.spec)[k])) &&
        dyn(oldObject.spec).all(k, k in dyn(object.spec)))
      message: chatelaine may only change spec.restartAt of a Rollout
    - expression: >-
        variables.template.all(k, k == 'metadata' ||
        (k in variables.templateBefore && variables.template[k] == variables.templateBefore[k])) &&
        variables.templateBefore.all(k, k == 'metadata' || k in variables.template)
      message: chatelaine may not change the pod spec of a workload
    - expression: >-
        variables.templateMetadata.all(k, k == 'annotations' ||
        (k in variables.templateMetadataBefore && variables.templateMetadata[k] == variables.templateMetadataBefore[k])) &&
        variables.templateMetadataBefore.all(k, k == 'annotations' || k in variables.templateMetadata)
      message: chatelaine may not change the metadata of a pod template
    - expression: >-
        variables.templateNow.all(k, k == 'chatelaine.dev/restarted-by' ||
        (k in variables.templateNowBefore && variables.templateNow[k] == variables.templateNowBefore[k])) &&
        variables.templateNowBefore.all(k, k == 'chatelaine.dev/restarted-by' || k in variables.templateNow)
      message: chatelaine may only change the chatelaine.dev/restarted-by annotation of a pod template
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ include "chatelaine.fullname" . }}-annotations-only
  labels:
    {{- include "chatelaine.labels" . | nindent 4 }}
spec:
  policyName: {{ include "chatelaine.fullname" . }}-annotations-only
  validationActions: [Deny]
