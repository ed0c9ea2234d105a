/** Finds the objects that decide what an ExternalSecret reads. */

import type { ObjectName } from '../../core/names.ts';
import type { NamespacedObject } from '../../ports/deployer.ts';
import type { SecretIndex } from './secret-index.ts';

/**
 * Implements `SecretSync.definingObjects`. Threat: tenants change a store or a generator in their own namespace, so
 * that an approved key refers to somebody else's path.
 */
export function definingObjects(index: SecretIndex, secret: ObjectName): readonly NamespacedObject[] {
  const summary = index.summary(secret);
  if (summary === undefined) return [];
  const itself = { kind: 'ExternalSecret', name: secret.name, isAsApplied: summary.isAsApplied };
  const objects: NamespacedObject[] = [];
  for (const object of [itself, ...index.ownSourcesOf(summary)]) {
    if (object?.isAsApplied !== true) return [];
    objects.push({ kind: object.kind, namespace: secret.namespace, name: object.name });
  }
  return objects;
}
