/** Looks for signs that a Secret has values that didn't come from Vault. The bot can't read the Secret itself. */

import type { Call } from '../../../core/async/call.ts';
import { isRecoverable } from '../../../core/async/interruption.ts';
import type { ObjectName } from '../../../core/names/names.ts';
import type { Pod } from '../../../core/ports/pods.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import type { View } from '../../../engine/operation.ts';
import { hasNeverSynced } from '../apps.ts';

/**
 * in-use: a container has started with the Secret. only-in-pods: so it has, but the Secret is gone. The others leave
 * room for doubt.
 */
export type Sign = 'in-use' | 'only-in-pods' | 'merges' | 'older-workload' | 'pods-unlisted';

/** One commit's objects can be applied hours apart, for example while a dependency isn't ready. */
const muchOlderMs = 24 * 60 * 60_000;

/** `reader` is undefined if the ExternalSecret doesn't exist yet. Makes no request if its Secret came from Vault. */
export async function findSign(
  { workloads, call }: Pick<View, 'workloads'> & { readonly call: Call },
  secret: ObjectName,
  reader: SyncedSecret | undefined,
): Promise<Sign | undefined> {
  const isGone = reader?.secretHolds === 'nothing';
  if (reader !== undefined && !hasNeverSynced(reader) && !isGone) return undefined;
  // Pods are expected to run with the keys that the Secret already has.
  if (reader?.merges) return isGone ? undefined : 'merges';
  const pods = await workloads.pods({ namespace: secret.namespace }, call).catch((error: unknown) => {
    if (!isRecoverable(error, call)) throw error;
    return undefined;
  });
  if (pods?.some((each) => hasStartedWith(each, secret.name))) return isGone ? 'only-in-pods' : 'in-use';
  if (pods === undefined) return 'pods-unlisted';
  const since = Date.parse(reader?.ready.since ?? '');
  const users = isGone ? [] : workloads.workloadsUsing(secret.namespace, secret.name);
  const isOlder = users.some(
    ({ createdAt, appliedAt = '' }) =>
      (createdAt ?? since) < since - muchOlderMs || Date.parse(appliedAt) < since,
  );
  return isOlder ? 'older-workload' : undefined;
}

function hasStartedWith({ containers }: Pod, name: string): boolean {
  return containers.some(
    ({ references, runningSince, lastExit }) =>
      (runningSince ?? lastExit) !== undefined &&
      references.some(({ secret, isOptional }) => secret === name && isOptional !== true),
  );
}

export function secretOf({ namespace, targetSecret }: SyncedSecret): ObjectName {
  return { namespace, name: targetSecret };
}
