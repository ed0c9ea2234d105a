/** Fills in the fields that the Kubernetes API server defaults or generates. */

import { z } from 'zod';
import { ExternalSecretSpec } from '../external-secrets/spec.ts';
import { isObject, type Json, type KubeObject, type Manifest, objectAt, valueAt } from './kube-object.ts';
import type { ResourceType } from './resource-types.ts';
import { type FieldError, invalid } from './status-errors.ts';

/** Fills in the API server's defaults, limited to the fields that this project reads. */
export function defaultObject(type: ResourceType, object: Manifest): Manifest {
  switch (type.kind) {
    case 'ExternalSecret':
      return { ...object, spec: externalSecretSpec(type, object) };
    case 'Deployment':
      return withSpec(withSelector(object), {
        replicas: 1,
        strategy: { type: 'RollingUpdate', rollingUpdate: { maxUnavailable: '25%', maxSurge: '25%' } },
        revisionHistoryLimit: 10,
        progressDeadlineSeconds: 600,
      });
    case 'StatefulSet':
      return withSpec(withSelector(object), {
        replicas: 1,
        podManagementPolicy: 'OrderedReady',
        updateStrategy: { type: 'RollingUpdate', rollingUpdate: { partition: 0 } },
        revisionHistoryLimit: 10,
      });
    case 'DaemonSet':
      return withSpec(withSelector(object), {
        updateStrategy: { type: 'RollingUpdate', rollingUpdate: { maxUnavailable: 1, maxSurge: 0 } },
        revisionHistoryLimit: 10,
      });
    case 'Rollout':
      return rollout(object);
    case 'CronJob':
      return withSpec(object, { concurrencyPolicy: 'Allow', suspend: false });
    case 'Job':
      return withSpec(object, jobDefaults);
    case 'Secret':
      return { type: 'Opaque', ...object };
    case 'Namespace':
      return namespace(object);
    default:
      return object;
  }
}

function withSpec(object: Manifest, defaults: Readonly<Record<string, Json>>): Manifest {
  const spec = object['spec'];
  return { ...object, spec: { ...defaults, ...(isObject(spec) ? spec : {}) } };
}

/** A real API server rejects a workload without a selector. The mock adds one, so that tests can leave it out. */
function withSelector(object: Manifest): Manifest {
  const spec = objectAt(object, 'spec');
  if (Object.keys(objectAt(spec, 'selector')).length > 0) return object;
  const labels = objectAt(valueAt(spec, 'template', 'metadata'), 'labels');
  const matchLabels = Object.keys(labels).length > 0 ? labels : { app: object.metadata.name ?? '' };
  return { ...object, spec: { ...spec, selector: { matchLabels } } };
}

function namespace(object: Manifest): Manifest {
  const name = object.metadata.name ?? '';
  const labels = { ...object.metadata.labels, 'kubernetes.io/metadata.name': name };
  return {
    ...object,
    metadata: { ...object.metadata, labels },
    spec: { finalizers: ['kubernetes'] },
    status: { phase: 'Active' },
  };
}

function externalSecretSpec(type: ResourceType, object: Manifest): ExternalSecretSpec {
  const result = ExternalSecretSpec.safeParse(object['spec'] ?? {});
  if (result.success) return result.data;
  throw invalid(type, object.metadata.name ?? '', result.error.issues.map(toFieldError));
}

function toFieldError(issue: z.core.$ZodIssue): FieldError {
  const field = issue.path.reduce<string>(
    (path, step) => (typeof step === 'number' ? `${path}[${step}]` : `${path}.${String(step)}`),
    'spec',
  );
  const missing = issue.code === 'invalid_type' && issue.message.includes('received undefined');
  return missing
    ? { field, reason: 'FieldValueRequired', message: 'Required value' }
    : { field, reason: 'FieldValueInvalid', message: 'Invalid value' };
}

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
export function generatedJobLabels({ uid, name }: KubeObject['metadata']): Readonly<Record<string, string>> {
  return {
    'batch.kubernetes.io/controller-uid': uid,
    'batch.kubernetes.io/job-name': name,
    'controller-uid': uid,
    'job-name': name,
  };
}

/** Adds the selector and pod labels that the API server generates for a new Job. */
export function withGeneratedJobLabels(job: KubeObject): KubeObject {
  if (job.kind !== 'Job') return job;
  const { uid } = job.metadata;
  const template = objectAt(job.spec, 'template');
  const metadata = objectAt(template, 'metadata');
  const labels = { ...objectAt(metadata, 'labels'), ...generatedJobLabels(job.metadata) };
  const selector = { matchLabels: { 'batch.kubernetes.io/controller-uid': uid } };
  return {
    ...job,
    // A Job without labels gets those of its pods.
    metadata: { ...job.metadata, labels: job.metadata.labels ?? labels },
    spec: { selector, ...job.spec, template: { ...template, metadata: { ...metadata, labels } } },
  };
}

function rollout(object: Manifest): Manifest {
  return valueAt(object, 'spec', 'workloadRef') === undefined ? withSelector(object) : object;
}
