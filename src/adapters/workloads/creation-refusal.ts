/** Reads from a Deployment's conditions why the API server refuses its new pods. */

import type { CreationRefusal } from '../../core/reasons/pods.ts';

type Condition = Readonly<Record<'type' | 'status' | 'reason' | 'message', string>>;

/** The first match counts. Policies come first, because their authors choose the rest of the message. */
const patterns: readonly (readonly [RegExp, CreationRefusal])[] = [
  [/denied the request|ValidatingAdmissionPolicy/, 'admission'],
  [/failed calling webhook/, 'webhook-down'],
  [/exceeded quota: /, 'quota'],
  [/failed quota: /, 'quota-resources'],
  [/violates PodSecurity/, 'pod-security'],
  [/(?:usage|ratio) per (?:Container|Pod) is/, 'limit-range'],
  [/error looking up service account/, 'service-account'],
];

const maxMatchedLength = 2_000;

/** Threat: a webhook's message can quote the pod's variables. It is matched here, and never shown or stored. */
export function creationRefusalOf(conditions: readonly Condition[]): CreationRefusal | undefined {
  const failure = conditions.find(
    ({ type, status, reason }) =>
      (type === 'ReplicaFailure' && status === 'True' && reason === 'FailedCreate') ||
      (type === 'Progressing' && reason === 'ReplicaSetCreateError'),
  );
  if (failure === undefined) return undefined;
  const message = failure.message.slice(0, maxMatchedLength);
  return patterns.find(([pattern]) => pattern.test(message))?.[1] ?? 'other';
}
