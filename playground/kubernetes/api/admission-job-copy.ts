/**
 * Implements the admission policies from manifests/chart/templates/_jobs.tpl in TypeScript, because the mock API
 * server can't evaluate CEL. This file makes the same checks as the policies, in the same order and with the same
 * messages. A test compares this file with the policies. The CEL expressions themselves only run on a real API server.
 */

import { botUsername, isPolicyEnforced } from './admission.ts';
import { generatedJobLabels, jobDefaults } from './defaults.ts';
import { type KubeObject, listAt, objectAt, objectsAt, sameJson, textAt, valueAt } from './kube-object.ts';
import type { AdmissionRequest } from './object-api.ts';
import { qualifiedResource } from './resource-types.ts';
import { StatusError } from './status-errors.ts';

/** The name of each policy, by what its messages call the CronJob. */
export const jobPolicies = {
  snapshot: 'chatelaine-snapshot-job-only',
  worker: 'chatelaine-restore-job-only',
  issuer: 'chatelaine-issuer-job-only',
  'login check': 'chatelaine-login-job-only',
} as const;

type Find = (kind: string, name: string, namespace?: string) => KubeObject | undefined;

/** One binding of a policy, as it is installed. */
interface Policy {
  readonly name: string;
  readonly binding: string;
  /** Whether the binding denies every request while the CronJob is missing. */
  readonly isRequired: boolean;
  readonly messages: ReturnType<typeof jobMessages>;
  readonly cronJob: KubeObject | undefined;
  /** The patterns of the pod annotations that the bot may set. */
  readonly parameters: Readonly<Record<string, string>> | undefined;
  readonly maxLength: number;
}

const standardMetadataKeys = ['name', 'namespace', 'uid', 'creationTimestamp', 'generation', 'managedFields'];

export function jobMessages(purpose: string) {
  return {
    kind: 'chatelaine may only create Jobs, and may not change or delete Jobs or CronJobs',
    place: `chatelaine may only create a Job in the namespace of the ${purpose} CronJob, with the required name prefix`,
    metadata: "the Job metadata must match the CronJob's jobTemplate",
    owner: `the ${purpose} CronJob must be the only owner of the Job`,
    spec: "the Job spec must match the CronJob's jobTemplate",
    selector: 'the Job selector must only match its own pods',
    pods: "the pod spec must match the CronJob's jobTemplate",
    podMetadata: "the pod metadata must match the CronJob's jobTemplate",
  } as const;
}

export const parametersMessage = 'the pod annotations must be valid parameters';

/** Throws Invalid (422) with a policy's message if the bot's account creates a Job that isn't a copy of a template. */
export function admitJobCopies(
  request: AdmissionRequest,
  find: Find,
  bindings: () => readonly KubeObject[],
): void {
  if (request.type.group !== 'batch') return;
  for (const [purpose, name] of Object.entries(jobPolicies)) {
    const spec = find('ValidatingAdmissionPolicy', name)?.spec;
    const { parameters, maxLength } = readParameters(spec);
    for (const { metadata, spec: bound } of bindings().filter((each) => each.spec?.['policyName'] === name)) {
      const binding = metadata.name;
      if (!isPolicyEnforced(find, name, binding) || !isMatched(request, bound)) continue;
      const reference = objectAt(bound, 'paramRef');
      const cronJob = find('CronJob', textAt(reference, 'name') ?? '', textAt(reference, 'namespace'));
      const isRequired = reference['parameterNotFoundAction'] === 'Deny';
      admit(request, {
        name,
        binding,
        messages: jobMessages(purpose),
        cronJob,
        isRequired,
        parameters,
        maxLength,
      });
    }
  }
}

/** Evaluates the parts of a binding's `matchResources` that the chart uses. */
function isMatched({ object, operation, type }: AdmissionRequest, binding: object | undefined): boolean {
  const match = valueAt(binding, 'matchResources');
  const selects = (selector: string, labels: object | undefined): boolean =>
    objectsAt(match, selector, 'matchExpressions').every(
      (each) =>
        listAt(each, 'values').includes(textAt(labels, textAt(each, 'key') ?? '') ?? '') ===
        (each['operator'] === 'In'),
    );
  return (
    selects('namespaceSelector', { 'kubernetes.io/metadata.name': object.metadata.namespace }) &&
    selects('objectSelector', object.metadata.labels) &&
    objectsAt(match, 'resourceRules').every(
      (rule) =>
        listAt(rule, 'operations').includes(operation) && listAt(rule, 'resources').includes(type.resource),
    )
  );
}

function admit(request: AdmissionRequest, policy: Policy): void {
  const { type, object } = request;
  const { cronJob } = policy;
  const { name } = object.metadata;
  const refuse = (message: string): StatusError =>
    new StatusError(422, 'Invalid', `${qualifiedResource(type)} "${name}" is forbidden: ${message}`, {
      name,
      group: type.group,
      kind: type.resource,
      causes: [{ message }],
    });
  const denied = `ValidatingAdmissionPolicy '${policy.name}' with binding '${policy.binding}' denied request`;
  if (cronJob === undefined && policy.isRequired)
    throw refuse(
      `${denied}: failed to configure binding: no params found for policy binding with \`Deny\` parameterNotFoundAction`,
    );
  if (cronJob === undefined || request.caller.username !== botUsername) return;
  const problem = jobProblem(request, cronJob, policy);
  if (problem !== undefined) throw refuse(`${denied}: ${problem}`);
}

function jobProblem(
  { operation, type, object, subresource }: AdmissionRequest,
  cronJob: KubeObject,
  policy: Policy,
): string | undefined {
  if (operation !== 'CREATE' || type.resource !== 'jobs' || subresource !== undefined)
    return policy.messages.kind;
  const wanted = objectAt(cronJob.spec, 'jobTemplate');
  return (
    metadataProblem(object, cronJob, policy) ??
    jobSpecProblem(object, wanted, policy) ??
    parametersProblem(object, policy)
  );
}

function metadataProblem({ metadata }: KubeObject, cronJob: KubeObject, policy: Policy): string | undefined {
  const wanted = objectAt(cronJob.spec, 'jobTemplate');
  const { name, uid, namespace } = cronJob.metadata;
  const isBeside = metadata.namespace === namespace && metadata.name.startsWith(`${name}-asked-`);
  if (!isBeside || !/^[a-z0-9]{8,24}$/.test(metadata.name.slice(`${name}-asked-`.length)))
    return policy.messages.place;
  const allowed = [...standardMetadataKeys, 'resourceVersion', 'labels', 'annotations', 'ownerReferences'];
  const same = (key: string): boolean =>
    sameJson(objectAt(metadata, key), objectAt(valueAt(wanted, 'metadata'), key));
  if (!Object.keys(metadata).every((key) => allowed.includes(key)) || !same('labels') || !same('annotations'))
    return policy.messages.metadata;
  const owner = { apiVersion: 'batch/v1', kind: 'CronJob', name, uid, controller: true };
  return sameJson(metadata.ownerReferences, [owner]) ? undefined : policy.messages.owner;
}

function jobSpecProblem(
  { metadata, spec = {} }: KubeObject,
  wanted: object,
  policy: Policy,
): string | undefined {
  const wantedSpec = objectAt(wanted, 'spec');
  const rest = without(spec, ['template', 'selector']);
  if (!sameJson(rest, { ...appliedDefaults(rest, wantedSpec), ...without(wantedSpec, ['template']) }))
    return policy.messages.spec;
  const selector = { matchLabels: { 'batch.kubernetes.io/controller-uid': metadata.uid } };
  if (!sameJson(spec['selector'], selector)) return policy.messages.selector;
  const [pods, wantedPods] = [objectAt(spec, 'template'), objectAt(wantedSpec, 'template')];
  if (!sameJson(pods['spec'], wantedPods['spec'])) return policy.messages.pods;
  const [podMetadata, wantedMetadata] = [objectAt(pods, 'metadata'), objectAt(wantedPods, 'metadata')];
  const labels = { ...objectAt(wantedMetadata, 'labels'), ...generatedJobLabels(metadata) };
  const apart = ['labels', 'creationTimestamp', ...(policy.parameters === undefined ? [] : ['annotations'])];
  return sameJson(podMetadata['labels'], labels) &&
    sameJson(without(podMetadata, apart), without(wantedMetadata, apart)) &&
    sameJson(Object.keys(without(pods, ['metadata', 'spec'])), [])
    ? undefined
    : policy.messages.podMetadata;
}

/** Returns the default values in a Job's spec that the CronJob doesn't set itself. */
function appliedDefaults(spec: object, wanted: object): object {
  return Object.fromEntries(
    Object.entries(jobDefaults).filter(([key, value]) => !(key in wanted) && valueAt(spec, key) === value),
  );
}

function without(value: object, keys: readonly string[]): object {
  return Object.fromEntries(Object.entries(value).filter(([key]) => !keys.includes(key)));
}

function parametersProblem({ spec }: KubeObject, { parameters, maxLength }: Policy): string | undefined {
  if (parameters === undefined) return undefined;
  const annotations = objectAt(valueAt(spec, 'template', 'metadata'), 'annotations');
  const isValid = Object.keys(annotations).every((key) => {
    const value = textAt(annotations, key) ?? '';
    return (
      Object.hasOwn(parameters, key) &&
      value.length <= maxLength &&
      new RegExp(parameters[key] ?? '').test(value)
    );
  });
  return isValid ? undefined : parametersMessage;
}

function readParameters(spec: KubeObject['spec']): Pick<Policy, 'parameters' | 'maxLength'> {
  const variable = objectsAt(spec, 'variables').find((each) => each['name'] === 'parameters');
  const patterns = textAt(variable, 'expression');
  return {
    parameters: patterns === undefined ? undefined : (JSON.parse(patterns) as Policy['parameters']),
    maxLength: Number(/\[k\]\) <= (\d+)/.exec(JSON.stringify(spec ?? {}))?.[1]),
  };
}
