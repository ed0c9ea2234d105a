/** Looks for signs that a Secret has values that didn't come from Vault. The bot can't read the Secret itself. */

import type { Call } from '../../../core/async/call.ts';
import { attempt } from '../../../core/async/interruption.ts';
import { isDenial } from '../../../core/errors.ts';
import { type KeyName, type ObjectName, ResourceName, type VaultPath } from '../../../core/names/names.ts';
import type { Container, Pod } from '../../../core/ports/pods.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import type { WorkloadName } from '../../../core/ports/workloads.ts';
import type { View } from '../../../engine/operation.ts';
import { hasNeverSynced, isFailingSecret } from '../../../keys/selection/missing.ts';

/**
 * in-use: a container has started with the Secret. only-in-pods: so it has, but the Secret is gone. replaces: one has
 * started with another Secret, which its workload has given up. key-in-pods: one has started with a key that the Secret
 * has lost since. The others leave room for doubt.
 */
export type Sign =
  | 'in-use'
  | 'only-in-pods'
  | 'replaces'
  | 'key-in-pods'
  | 'merges'
  | 'older-workload'
  | 'no-workload'
  | 'pods-unlisted';

export interface FoundSign {
  readonly sign: Sign;
  /** The Secrets from which the pods got their values. Empty if there may be nothing to copy. */
  readonly sources: readonly ObjectName[];
  /** Whether the bot isn't allowed to list the pods. */
  readonly isDenied?: boolean;
}

type Context = Pick<View, 'workloads' | 'secretSync'> & { readonly call: Call };

type AddedKeys = readonly { readonly path: VaultPath; readonly keys: readonly KeyName[] }[];

/** One commit's objects can be applied hours apart, for example while a dependency isn't ready. */
const muchOlderMs = 24 * 60 * 60_000;

/** `reader` is undefined if the ExternalSecret doesn't exist yet. If its Secret came from Vault, only the `added` keys count. */
export async function findSign(
  context: Context,
  secret: ObjectName,
  reader: SyncedSecret | undefined,
  added?: AddedKeys,
): Promise<FoundSign | undefined> {
  if (reader === undefined) return findInPods(context, secret, 'in-use');
  if (reader.secretHolds === 'nothing')
    return reader.merges ? undefined : findInPods(context, secret, 'only-in-pods');
  if (!hasNeverSynced(reader)) return findKeysInPods(context, reader, added);
  // Pods are expected to run with the keys that the Secret already has.
  if (reader.merges) return { sign: 'merges', sources: [] };
  const found = await findInPods(context, secret, 'in-use');
  if (found !== undefined) return found;
  // An operator or an Ingress may read the Secret, and no pod would show that.
  const isUnused = context.workloads.workloadsUsing(secret.namespace, secret.name).length === 0;
  const sign = isUnused ? 'no-workload' : findOlderWorkload(context, reader);
  return sign && { sign, sources: [] };
}

async function findInPods(context: Context, secret: ObjectName, sign: Sign): Promise<FoundSign | undefined> {
  const { workloads, call } = context;
  const { namespace, name } = secret;
  return attempt<FoundSign | undefined>(call, async () => {
    const pods = await workloads.pods({ namespace }, call);
    if (pods.some((each) => hasStartedWith(each, name))) return { sign, sources: [secret] };
    const dropped = workloads
      .workloadsUsing(namespace, name)
      .flatMap((each) => findDroppedSecrets(context, each, pods));
    return replacing(secret, dropped);
  }).recover(unlisted);
}

/** A workload may name a new key of an extracted path, while its running pods got the value from elsewhere. */
async function findKeysInPods(
  context: Context,
  reader: SyncedSecret,
  added: AddedKeys = [],
): Promise<FoundSign | undefined> {
  const { workloads, call } = context;
  const { namespace, targetSecret, reads } = reader;
  const names = reads.flatMap(({ how, path, prefix = '' }) =>
    added.flatMap((each) =>
      how === 'extract' && each.path === path ? each.keys.map((key) => prefix + key) : [],
    ),
  );
  const hasName = (keys: readonly string[] = []): boolean => keys.some((key) => names.includes(key));
  const users = workloads
    .workloadsUsing(namespace, targetSecret)
    .filter(({ requiredKeys }) => hasName(requiredKeys));
  if (users.length === 0 || isFailingSecret(reader)) return undefined;
  return attempt<FoundSign | undefined>(call, async () => {
    const pods = await workloads.pods({ namespace }, call);
    const holders = users
      .flatMap((each) => startedReferences(each, pods))
      .filter(({ keys }) => hasName(keys));
    const others = holders.flatMap(({ secret }) =>
      secret === targetSecret ? [] : (ResourceName.safeParse(secret).data ?? []),
    );
    const dropped = users.flatMap((each) => findDroppedSecrets(context, each, pods));
    return (
      replacing(reader, [...others, ...dropped]) ??
      (holders.length === 0 ? undefined : { sign: 'key-in-pods', sources: [] })
    );
  }).recover(unlisted);
}

function replacing({ namespace }: ObjectName, names: readonly ResourceName[]): FoundSign | undefined {
  const sources = [...new Set(names)].toSorted().map((name) => ({ namespace, name }));
  return sources.length === 0 ? undefined : { sign: 'replaces', sources };
}

function unlisted(error: unknown): FoundSign {
  return { sign: 'pods-unlisted', sources: [], isDenied: isDenial(error) };
}

/** The Secrets that a workload's pods have started with, and that neither their replacements nor Vault will have. */
function findDroppedSecrets(
  { workloads, secretSync }: Context,
  { kind, namespace, name }: WorkloadName,
  pods: readonly Pod[],
): readonly ResourceName[] {
  const isKept = (secret: ResourceName): boolean =>
    workloads.workloadsUsing(namespace, secret).some((each) => each.kind === kind && each.name === name) ||
    secretSync
      .externalSecrets()
      .some((each) => each.namespace === namespace && each.targetSecret === secret && !hasNeverSynced(each));
  return startedReferences({ kind, namespace, name }, pods)
    .flatMap(({ secret }) => ResourceName.safeParse(secret).data ?? [])
    .filter((secret) => !isKept(secret));
}

function startedReferences({ kind, name }: WorkloadName, pods: readonly Pod[]): Container['references'] {
  return pods
    .filter(({ owner, phase }) => owner?.kind === kind && owner.name === name && phase !== 'evicted')
    .flatMap(({ containers }) => containers.filter(hasStarted))
    .flatMap(({ references }) => references.filter(({ isOptional }) => isOptional !== true));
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
