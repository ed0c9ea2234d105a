/** Looks for signs that a Secret has values that didn't come from Vault. The bot can't read the Secret itself. */

import type { Call } from '../../../core/async/call.ts';
import { isRecoverable } from '../../../core/async/interruption.ts';
import type { ObjectName } from '../../../core/names/names.ts';
import type { Container, Pod } from '../../../core/ports/pods.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import type { View } from '../../../engine/operation.ts';
import { hasNeverSynced } from '../apps.ts';

/**
 * in-use: a container has started with the Secret. only-in-pods: so it has, but the Secret is gone. The others leave
 * room for doubt.
 */
export type Sign = 'in-use' | 'only-in-pods' | 'merges' | 'older-workload' | 'pods-unlisted';

type Context = Pick<View, 'workloads'> & { readonly call: Call };

/** One commit's objects can be applied hours apart, for example while a dependency isn't ready. */
const muchOlderMs = 24 * 60 * 60_000;

/** `reader` is undefined if the ExternalSecret doesn't exist yet. Makes no request if its Secret came from Vault. */
export async function findSign(
  context: Context,
  secret: ObjectName,
  reader: SyncedSecret | undefined,
): Promise<Sign | undefined> {
  if (reader === undefined) return findInPods(context, secret, 'in-use');
  if (reader.secretHolds === 'nothing')
    return reader.merges ? undefined : findInPods(context, secret, 'only-in-pods');
  if (!hasNeverSynced(reader)) return undefined;
  // Pods are expected to run with the keys that the Secret already has.
  if (reader.merges) return 'merges';
  return (await findInPods(context, secret, 'in-use')) ?? findOlderWorkload(context, reader);
}

async function findInPods(
  { workloads, call }: Context,
  { namespace, name }: ObjectName,
  sign: Sign,
): Promise<Sign | undefined> {
  try {
    return (await workloads.pods({ namespace }, call)).some((each) => hasStartedWith(each, name))
      ? sign
      : undefined;
  } catch (error) {
    if (!isRecoverable(error, call)) throw error;
    return 'pods-unlisted';
  }
}

/** An ExternalSecret that has never synced has been failing since it was created. */
function findOlderWorkload(
  { workloads }: Context,
  { namespace, targetSecret, ready }: SyncedSecret,
): Sign | undefined {
  const since = Date.parse(ready.since ?? '');
  const isOlder = workloads
    .workloadsUsing(namespace, targetSecret)
    .some(
      ({ createdAt = since, appliedAt = '' }) =>
        createdAt < since - muchOlderMs || Date.parse(appliedAt) < since,
    );
  return isOlder ? 'older-workload' : undefined;
}

function hasStartedWith({ containers }: Pod, name: string): boolean {
  return containers.some(
    (each) =>
      hasStarted(each) &&
      each.references.some(({ secret, isOptional }) => secret === name && isOptional !== true),
  );
}

export function hasStarted({ runningSince, lastExit }: Container): boolean {
  return (runningSince ?? lastExit) !== undefined;
}

export function secretOf({ namespace, targetSecret }: SyncedSecret): ObjectName {
  return { namespace, name: targetSecret };
}
