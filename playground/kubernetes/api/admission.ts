/** The types shared by the mock API server's admission policies. */

import {
  isObject,
  type JsonObject,
  type KubeObject,
  objectsAt,
  sameJson,
  textAt,
  valueAt,
} from './kube-object.ts';
import type { AdmissionRequest } from './object-api.ts';
import { qualifiedResource } from './resource-types.ts';
import { StatusError } from './status-errors.ts';

export const policyName = 'chatelaine-annotations-only';
const account = 'system:serviceaccount:chatelaine:chatelaine';
const stores = ['secretstores', 'clustersecretstores'];
const fluxObjects = ['kustomizations', 'gitrepositories'];
/** Groups in which every request of the bot is checked. */
const groups = [
  'external-secrets.io',
  'apps',
  'kustomize.toolkit.fluxcd.io',
  'source.toolkit.fluxcd.io',
  'cert-manager.io',
];
const workloads = ['deployments', 'statefulsets', 'daemonsets'];
/** The metadata fields that the API server changes during an update, plus annotations, which are checked separately. */
const serverOwned = ['managedFields', 'resourceVersion', 'generation', 'annotations'];
const restartedBy = 'chatelaine.dev/restarted-by';

export const policyMessages = {
  update:
    "chatelaine may only annotate ExternalSecrets, their stores, workloads and Flux's objects that exist, and have Certificates renewed",
  annotations:
    "chatelaine may change no annotation but force-sync of ExternalSecrets, chatelaine.dev/look-again of their stores and reconcile.fluxcd.io/requestedAt of Flux's objects",
  metadata: 'chatelaine may not change labels, owners, finalizers or other metadata',
  secretSpec: 'chatelaine may not change what an ExternalSecret reads or writes',
  storeSpec: 'chatelaine may not change what a store points at or logs in with',
  fluxSpec: 'chatelaine may not change what Flux applies, or from where',
  certificateStatus: "chatelaine may change nothing of a Certificate's status but its conditions",
  certificateConditions:
    'chatelaine may change no condition of a Certificate but Issuing, and that only to have it renewed',
  workloadSpec: 'chatelaine may not change the spec of a workload',
  pods: 'chatelaine may not change the pods of a workload',
  podMetadata: 'chatelaine may not change the metadata of a pod template',
  podAnnotations: `chatelaine may change no annotation of a pod template but ${restartedBy}`,
} as const;

/** Throws Invalid (422) with the policy's message if the bot's account changes more than its allowed annotations. */
export function admitAnnotationsOnly(request: AdmissionRequest): void {
  const { caller, type } = request;
  if (caller.username !== account || !groups.includes(type.group)) return;
  const wrong = problemOf(request);
  if (wrong === undefined) return;
  const message = `ValidatingAdmissionPolicy '${policyName}' with binding '${policyName}' denied request: ${wrong}`;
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
  if (!sameBut(annotations, object.metadata.annotations, previous.metadata.annotations)) {
    return policyMessages.annotations;
  }
  if (!sameBut(serverOwned, object.metadata, previous.metadata)) return policyMessages.metadata;
  return type.group === 'apps'
    ? workloadProblem(object, previous)
    : specProblem(type.resource, object, previous);
}

function specProblem(resource: string, object: KubeObject, previous: KubeObject): string | undefined {
  if (sameJson(object.spec, previous.spec)) return undefined;
  if (fluxObjects.includes(resource)) return policyMessages.fluxSpec;
  return stores.includes(resource) ? policyMessages.storeSpec : policyMessages.secretSpec;
}

/** Checks only the status, because a write to the status subresource leaves everything else unchanged. */
function renewalProblem(object: KubeObject, previous: KubeObject | undefined): string | undefined {
  if (!sameBut(['conditions'], object.status, previous?.status)) return policyMessages.certificateStatus;
  const [now, before] = [object, previous].map((each) => objectsAt(each, 'status', 'conditions'));
  const others = (conditions: readonly JsonObject[] = []): readonly JsonObject[] =>
    conditions.filter(({ type }) => type !== 'Issuing');
  const issuing = (now ?? []).filter(({ type }) => type === 'Issuing');
  const wasThere = (before ?? []).some(({ type }) => type === 'Issuing');
  const isMeant = issuing.every(
    (each) =>
      (each['status'] === 'True' && each['reason'] === 'ManuallyTriggered') ||
      (before ?? []).some((old) => sameJson(each, old)),
  );
  const good = sameJson(others(now), others(before)) && isMeant && (issuing.length > 0 || !wasThere);
  return good ? undefined : policyMessages.certificateConditions;
}

function workloadProblem(object: KubeObject, previous: KubeObject): string | undefined {
  if (!sameBut(['template'], object.spec, previous.spec)) return policyMessages.workloadSpec;
  const now = valueAt(object.spec, 'template');
  const before = valueAt(previous.spec, 'template');
  if (!sameBut(['metadata'], now, before)) return policyMessages.pods;
  const [metadata, metadataBefore] = [valueAt(now, 'metadata'), valueAt(before, 'metadata')];
  if (!sameBut(['annotations'], metadata, metadataBefore)) return policyMessages.podMetadata;
  const [notes, notesBefore] = [valueAt(metadata, 'annotations'), valueAt(metadataBefore, 'annotations')];
  return sameBut([restartedBy], notes, notesBefore) ? undefined : policyMessages.podAnnotations;
}

/** Whether two objects are equal apart from these keys. An absent object counts as empty. */
function sameBut(keys: readonly string[], a: unknown, b: unknown): boolean {
  const without = (value: unknown): unknown =>
    Object.fromEntries(Object.entries(isObject(value) ? value : {}).filter(([key]) => !keys.includes(key)));
  return sameJson(without(a), without(b));
}

/** Whether the policy and its binding exist and deny requests. An admin can delete either of them. */
export function policyInForce(
  get: (kind: string, name: string) => KubeObject | undefined,
  name: string = policyName,
): boolean {
  const binding = get('ValidatingAdmissionPolicyBinding', name);
  const actions = valueAt(binding, 'spec', 'validationActions');
  return (
    get('ValidatingAdmissionPolicy', name) !== undefined &&
    textAt(binding, 'spec', 'policyName') === name &&
    Array.isArray(actions) &&
    actions.includes('Deny')
  );
}

export const snapshotPolicyName = 'chatelaine-snapshot-job-only';
const known = ['name', 'namespace', 'uid', 'creationTimestamp', 'generation', 'managedFields'];

export const snapshotMessages = {
  kind: 'chatelaine may do nothing to Jobs and CronJobs but make a Job',
  place: 'chatelaine may make a Job only beside its CronJob, under a name of its own',
  metadata: "chatelaine may give a Job no metadata but those of the CronJob's jobTemplate",
  owner: 'a Job that chatelaine makes is owned by the CronJob, and by nothing else',
  spec: "the spec of a Job that chatelaine makes is that of the CronJob's jobTemplate",
  selector: 'a Job that chatelaine makes selects its own pods',
  pods: "the pods of a Job that chatelaine makes are those of the CronJob's jobTemplate",
  podMetadata:
    "the metadata of the pods of a Job that chatelaine makes are those of the CronJob's jobTemplate",
} as const;

/** The API server's defaults for a Job. */
export const jobDefaults = {
  parallelism: 1,
  completions: 1,
  completionMode: 'NonIndexed',
  backoffLimit: 6,
  suspend: false,
  manualSelector: false,
  podReplacementPolicy: 'TerminatingOrFailed',
} as const;

/** The labels that the API server adds to a Job's pods, from the Job's uid and name. */
function ownLabels({ uid, name }: KubeObject['metadata']): Readonly<Record<string, string>> {
  return {
    'batch.kubernetes.io/controller-uid': uid,
    'batch.kubernetes.io/job-name': name,
    'controller-uid': uid,
    'job-name': name,
  };
}

/** Adds the selector and pod labels that the API server generates for a new Job. */
export function withOwnLabels(job: KubeObject): KubeObject {
  if (job.kind !== 'Job') return job;
  const { uid } = job.metadata;
  const template = objectAt(job.spec, 'template');
  const metadata = objectAt(template, 'metadata');
  const labels = { ...objectAt(metadata, 'labels'), ...ownLabels(job.metadata) };
  const selector = { matchLabels: { 'batch.kubernetes.io/controller-uid': uid } };
  return {
    ...job,
    spec: { selector, ...job.spec, template: { ...template, metadata: { ...metadata, labels } } },
  };
}

/** Throws Invalid (422) with the policy's message if the bot's account creates any Job other than the snapshot Job. */
export function admitSnapshotJobOnly(request: AdmissionRequest, cronJob: KubeObject | undefined): void {
  const { caller, type, object } = request;
  if (caller.username !== account || type.group !== 'batch') return;
  const { name } = object.metadata;
  const refuse = (message: string): StatusError =>
    new StatusError(422, 'Invalid', `${qualifiedResource(type)} "${name}" is forbidden: ${message}`, {
      name,
      group: type.group,
      kind: type.resource,
      causes: [{ message }],
    });
  const denied = `ValidatingAdmissionPolicy '${snapshotPolicyName}' with binding '${snapshotPolicyName}' denied request`;
  if (cronJob === undefined)
    throw refuse(
      `${denied}: failed to configure binding: no params found for policy binding with \`Deny\` parameterNotFoundAction`,
    );
  const wrong = jobProblem(request, cronJob);
  if (wrong !== undefined) throw refuse(`${denied}: ${wrong}`);
}

function jobProblem(
  { operation, type, object, subresource }: AdmissionRequest,
  cronJob: KubeObject,
): string | undefined {
  if (operation !== 'CREATE' || type.resource !== 'jobs' || subresource !== undefined)
    return snapshotMessages.kind;
  const wanted = objectAt(cronJob.spec, 'jobTemplate');
  return metadataProblem(object, cronJob, wanted) ?? jobSpecProblem(object, wanted);
}

function metadataProblem({ metadata }: KubeObject, cronJob: KubeObject, wanted: object): string | undefined {
  const { name, uid, namespace } = cronJob.metadata;
  const isBeside = metadata.namespace === namespace && metadata.name.startsWith(`${name}-asked-`);
  if (!isBeside || !/^[a-z0-9]{8,24}$/.test(metadata.name.slice(`${name}-asked-`.length)))
    return snapshotMessages.place;
  const allowed = [...known, 'resourceVersion', 'labels', 'annotations', 'ownerReferences'];
  const same = (key: string): boolean =>
    sameJson(objectAt(metadata, key), objectAt(valueAt(wanted, 'metadata'), key));
  if (!Object.keys(metadata).every((key) => allowed.includes(key)) || !same('labels') || !same('annotations'))
    return snapshotMessages.metadata;
  const owner = { apiVersion: 'batch/v1', kind: 'CronJob', name, uid, controller: true };
  return sameJson(metadata.ownerReferences, [owner]) ? undefined : snapshotMessages.owner;
}

function jobSpecProblem({ metadata, spec = {} }: KubeObject, wanted: object): string | undefined {
  const wantedSpec = objectAt(wanted, 'spec');
  const rest = without(spec, ['template', 'selector']);
  if (!sameJson(rest, { ...withoutDefaults(rest, wantedSpec), ...without(wantedSpec, ['template']) }))
    return snapshotMessages.spec;
  const selector = { matchLabels: { 'batch.kubernetes.io/controller-uid': metadata.uid } };
  if (!sameJson(spec['selector'], selector)) return snapshotMessages.selector;
  const [pods, wantedPods] = [objectAt(spec, 'template'), objectAt(wantedSpec, 'template')];
  if (!sameJson(pods['spec'], wantedPods['spec'])) return snapshotMessages.pods;
  const [podMetadata, wantedMetadata] = [objectAt(pods, 'metadata'), objectAt(wantedPods, 'metadata')];
  const labels = { ...objectAt(wantedMetadata, 'labels'), ...ownLabels(metadata) };
  const apart = ['labels', 'creationTimestamp'];
  return sameJson(podMetadata['labels'], labels) &&
    sameJson(without(podMetadata, apart), without(wantedMetadata, apart)) &&
    sameJson(Object.keys(without(pods, ['metadata', 'spec'])), [])
    ? undefined
    : snapshotMessages.podMetadata;
}

/** Returns the default values in a Job's spec that the CronJob doesn't set itself. */
function withoutDefaults(spec: object, wanted: object): object {
  return Object.fromEntries(
    Object.entries(jobDefaults).filter(([key, value]) => !(key in wanted) && valueAt(spec, key) === value),
  );
}

function objectAt(value: unknown, key: string): Readonly<Record<string, never>> {
  const found = valueAt(value, key);
  return (isObject(found) ? found : {}) as Readonly<Record<string, never>>;
}

function without(value: object, keys: readonly string[]): object {
  return Object.fromEntries(Object.entries(value).filter(([key]) => !keys.includes(key)));
}

/** The CronJob that the policy's binding names. */
export function snapshotParameter(get: (kind: string, name: string) => KubeObject | undefined): {
  readonly namespace: string;
  readonly name: string;
} {
  const binding = get('ValidatingAdmissionPolicyBinding', snapshotPolicyName);
  return {
    namespace: textAt(binding, 'spec', 'paramRef', 'namespace') ?? '',
    name: textAt(binding, 'spec', 'paramRef', 'name') ?? '',
  };
}
