/** Tracks the field manager of a Rollout's `spec.restartAt`, the only field whose owner the bot reads. */

import type { KubeObject } from './kube-object.ts';

/** Returns the changed object. If the change affects `restartAt`, the writer becomes the field's only manager. */
export function withRestartOwner(
  current: KubeObject,
  next: KubeObject,
  writer: { readonly manager: string; readonly time: string },
): KubeObject {
  if (next.kind !== 'Rollout' || next.spec?.['restartAt'] === current.spec?.['restartAt']) return next;
  const managedFields = [{ ...writer, operation: 'Update', fieldsV1: { 'f:spec': { 'f:restartAt': {} } } }];
  return { ...next, metadata: { ...next.metadata, managedFields } };
}
