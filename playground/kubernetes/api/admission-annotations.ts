/**
 * Implements the admission policy in manifests/chart/templates/annotations-only.yaml in TypeScript, because the mock
 * API server can't evaluate CEL. This file makes the same checks as the policy, in the same order and with the same
 * messages. A test compares this file with the policy. The CEL expressions themselves only run on a real API server.
 */

import { botUsername } from './admission.ts';
import { isObject, type JsonObject, type KubeObject, objectsAt, sameJson, valueAt } from './kube-object.ts';
import type { AdmissionRequest } from './object-api.ts';
import { qualifiedResource } from './resource-types.ts';
import { StatusError } from './status-errors.ts';

export const policyName = 'chatelaine-annotations-only';

const stores = ['secretstores', 'clustersecretstores'];

const fluxObjects = ['kustomizations', 'gitrepositories'];

const argoObjects = ['applications', 'applicationsets'];

/** The API groups in which the policy checks every write by the bot. */
const groups = [
  'external-secrets.io',
  'apps',
  'argoproj.io',
  'kustomize.toolkit.fluxcd.io',
  'source.toolkit.fluxcd.io',
  'cert-manager.io',
];

const workloads = ['deployments', 'statefulsets', 'daemonsets', 'rollouts'];

/** The metadata fields that the API server changes during an update, plus annotations, which are checked separately. */
const serverOwned = ['managedFields', 'resourceVersion', 'generation', 'annotations'];

const restartedBy = 'chatelaine.dev/restarted-by';

export const policyMessages = {
  update:
    'chatelaine may only annotate existing ExternalSecrets, secret stores, workloads and GitOps objects, and renew Certificates',
  annotations:
    'chatelaine may only change the annotations force-sync on ExternalSecrets, chatelaine.dev/look-again on secret stores, and the reconcile or refresh annotation on GitOps objects',
  metadata: 'chatelaine may not change labels, owners, finalizers or other metadata',
  secretSpec: 'chatelaine may not change the spec of an ExternalSecret',
  storeSpec: 'chatelaine may not change the spec of a secret store',
  fluxSpec: 'chatelaine may not change the spec of a Flux object',
  argoFields: 'chatelaine may not change the spec, operation or status of an Argo CD object',
  certificateStatus: "chatelaine may only change the conditions in a Certificate's status",
  certificateConditions:
    'chatelaine may only set the Issuing condition of a Certificate, to trigger a renewal',
  workloadSpec: 'chatelaine may not change the spec of a workload',
  rolloutSpec: 'chatelaine may only change spec.restartAt of a Rollout',
  pods: 'chatelaine may not change the pod spec of a workload',
  podMetadata: 'chatelaine may not change the metadata of a pod template',
  podAnnotations: `chatelaine may only change the ${restartedBy} annotation of a pod template`,
} as const;

/** Throws Invalid (422) with the policy's message if the bot's account changes more than its allowed annotations. */
export function admitAnnotationsOnly(request: AdmissionRequest): void {
  const { caller, type } = request;
  if (caller.username !== botUsername || !groups.includes(type.group)) return;
  const problem = problemOf(request);
  if (problem === undefined) return;
  const message = `ValidatingAdmissionPolicy '${policyName}' with binding '${policyName}' denied request: ${problem}`;
  const { name } = request.object.metadata;
  throw new StatusError(422, 'Invalid', `${qualifiedResource(type)} "${name}" is forbidden: ${message}`, {
    name,
    group: type.group,
    kind: type.resource,
    causes: [{ message }],
  });
}

/**
 * Returns the annotations that the bot may change on a resource, or undefined if it can't modify the resource at all.
 */
function annotationsOf(resource: string): readonly string[] | undefined {
  if (resource === 'externalsecrets') return ['force-sync'];
  if (stores.includes(resource)) return ['chatelaine.dev/look-again'];
  if (fluxObjects.includes(resource)) return ['reconcile.fluxcd.io/requestedAt'];
  if (resource === 'applications') return ['argocd.argoproj.io/refresh', 'argocd.argoproj.io/hydrate'];
  if (resource === 'applicationsets') return ['argocd.argoproj.io/application-set-refresh'];
  return workloads.includes(resource) ? [] : undefined;
}

function isRenewal({ operation, type, subresource }: AdmissionRequest): boolean {
  return type.resource === 'certificates' && operation === 'UPDATE' && subresource === 'status';
}

function problemOf(request: AdmissionRequest): string | undefined {
  const { operation, type, object, previous, subresource } = request;
  if (isRenewal(request)) return renewalProblem(object, previous);
  const annotations = annotationsOf(type.resource);
  const isUpdate = operation === 'UPDATE' && subresource === undefined;
  if (!isUpdate || previous === undefined || annotations === undefined) return policyMessages.update;
  if (!equalExcept(annotations, object.metadata.annotations, previous.metadata.annotations)) {
    return policyMessages.annotations;
  }
  if (!equalExcept(serverOwned, object.metadata, previous.metadata)) return policyMessages.metadata;
  return type.group === 'apps'
    ? workloadProblem(object, previous)
    : specProblem(type.resource, object, previous);
}

function specProblem(resource: string, object: KubeObject, previous: KubeObject): string | undefined {
  if (argoObjects.includes(resource))
    return equalExcept(['metadata'], object, previous) ? undefined : policyMessages.argoFields;
  if (sameJson(object.spec, previous.spec)) return undefined;
  if (resource === 'rollouts')
    return equalExcept(['restartAt'], object.spec, previous.spec) ? undefined : policyMessages.rolloutSpec;
  if (fluxObjects.includes(resource)) return policyMessages.fluxSpec;
  return stores.includes(resource) ? policyMessages.storeSpec : policyMessages.secretSpec;
}

/**
 * Returns the policy's message if a write to a Certificate's status does more than trigger a renewal. Only the status
 * is compared, because a write to the status subresource leaves everything else unchanged.
 */
function renewalProblem(object: KubeObject, previous: KubeObject | undefined): string | undefined {
  if (!equalExcept(['conditions'], object.status, previous?.status)) return policyMessages.certificateStatus;
  const [now, before] = [object, previous].map((each) => objectsAt(each, 'status', 'conditions'));
  const others = (conditions: readonly JsonObject[] = []): readonly JsonObject[] =>
    conditions.filter(({ type }) => type !== 'Issuing');
  const issuing = (now ?? []).filter(({ type }) => type === 'Issuing');
  const wasThere = (before ?? []).some(({ type }) => type === 'Issuing');
  const isAllowedChange = issuing.every(
    (each) =>
      (each['status'] === 'True' && each['reason'] === 'ManuallyTriggered') ||
      (before ?? []).some((old) => sameJson(each, old)),
  );
  const good = sameJson(others(now), others(before)) && isAllowedChange && (issuing.length > 0 || !wasThere);
  return good ? undefined : policyMessages.certificateConditions;
}

function workloadProblem(object: KubeObject, previous: KubeObject): string | undefined {
  if (!equalExcept(['template'], object.spec, previous.spec)) return policyMessages.workloadSpec;
  const now = valueAt(object.spec, 'template');
  const before = valueAt(previous.spec, 'template');
  if (!equalExcept(['metadata'], now, before)) return policyMessages.pods;
  const [metadata, metadataBefore] = [valueAt(now, 'metadata'), valueAt(before, 'metadata')];
  if (!equalExcept(['annotations'], metadata, metadataBefore)) return policyMessages.podMetadata;
  const [notes, notesBefore] = [valueAt(metadata, 'annotations'), valueAt(metadataBefore, 'annotations')];
  return equalExcept([restartedBy], notes, notesBefore) ? undefined : policyMessages.podAnnotations;
}

/** Whether two objects are equal apart from these keys. An absent object counts as empty. */
function equalExcept(keys: readonly string[], a: unknown, b: unknown): boolean {
  const without = (value: unknown): unknown =>
    Object.fromEntries(Object.entries(isObject(value) ? value : {}).filter(([key]) => !keys.includes(key)));
  return sameJson(without(a), without(b));
}
