/** Checks whether Vault already has every key that an app takes from its Secret. Only names can be compared. */

import { readPath } from '../../../changes/operations/version/plan.ts';
import type { Call } from '../../../core/async/call.ts';
import { attempt } from '../../../core/async/interruption.ts';
import { formatObjectName, type KeyName, type VaultPath } from '../../../core/names/names.ts';
import type { Container } from '../../../core/ports/pods.ts';
import type { SecretEffect, SyncedSecret } from '../../../core/ports/secret-sync.ts';
import type { PlannedWrite } from '../../../engine/gate.ts';
import type { View } from '../../../engine/operation.ts';
import { hasGeneratedValue } from '../../../keys/metadata/last-rotation.ts';
import { hasPlaceholder } from '../../../keys/metadata/placeholders.ts';
import { hasNeverSynced } from '../../../keys/selection/missing.ts';
import { findLeaves } from '../../../keys/selection/nested.ts';
import { hasStarted, secretOf } from './signs.ts';

type Context = Pick<View, 'vault' | 'secretSync' | 'workloads'> & { readonly call: Call };

/** Keys of the Secret. Undefined stands for any key. */
type SecretKeys = readonly string[] | undefined;

/** True if Vault supplies every key that is in use, and the writes change none of them. False if the bot can't tell. */
export async function areUsedKeysStored(
  context: Context,
  reader: SyncedSecret,
  writes: readonly PlannedWrite[],
): Promise<boolean> {
  // A copy may write keys that it doesn't name, and the bot can't trace a generator or another store.
  if (reader.hasOtherSources || writes.some(({ copies }) => copies !== undefined)) return false;
  return attempt(context.call, async () => {
    const used = await findUsedKeys(context, reader);
    if (used === undefined || used.length === 0 || (await mayHaveOtherUsers(context, reader))) return false;
    const read = reader.reads.flatMap(({ how, path }) => (how === 'find' ? [] : path));
    const written = writes
      .map(({ path }) => path)
      .filter((path) => context.secretSync.readersOf(path).some((each) => isSame(each, reader)));
    const paths = new Set([...read, ...written]);
    const traces = await Promise.all([...paths].map((path) => tracePath(context, reader, path, writes)));
    return used.every(
      (key) =>
        traces.some(({ stored }) => stored.includes(key)) &&
        traces.every(({ replaced }) => replaced?.includes(key) === false),
    );
  }).recover(() => false);
}

async function findUsedKeys(
  { workloads, call }: Context,
  { namespace, targetSecret }: SyncedSecret,
): Promise<SecretKeys> {
  const containers = (await workloads.pods({ namespace }, call)).flatMap((pod) => pod.containers);
  const keysIn = (some: readonly Container[]): readonly SecretKeys[] =>
    some
      .flatMap(({ references }) => references.filter(({ secret }) => secret === targetSecret))
      .map(({ keys }) => keys);
  // Only a container that can't be configured shows that the Secret may never have had a key that it names.
  const { blocked = [], others = [] } = Object.groupBy(containers, (each) =>
    !hasStarted(each) && each.startError === 'config-error' ? 'blocked' : 'others',
  );
  const awaited = keysIn(blocked).flat();
  // A workload may have no pod to show what it has used, and no container names a pull Secret.
  const inWorkloads = workloads
    .workloadsUsing(namespace, targetSecret)
    .flatMap(({ uses, references, replicas }) =>
      (references?.map(({ keys }) => keys) ?? uses.map(() => undefined)).map((keys) =>
        keys?.filter((key) => replicas === 0 || !awaited.includes(key)),
      ),
    );
  const all = [...keysIn(others), ...inWorkloads];
  return all.includes(undefined) ? undefined : all.flatMap((keys) => keys ?? []);
}

/** Whether something that isn't a pod, such as an Ingress, a database operator or a copy, may take any key. */
async function mayHaveOtherUsers({ workloads, call }: Context, reader: SyncedSecret): Promise<boolean> {
  const secret = { ...secretOf(reader), keys: undefined, ignoresPods: true };
  const [[explained], holders] = await Promise.all([
    workloads.explainUnusedSecrets([secret], call),
    workloads.otherHolders({ secrets: [secret] }, call),
  ]);
  const isUnreferenced = explained?.reason.code === 'no-workload-found' && !explained.reason.unlisted;
  return (
    !isUnreferenced ||
    holders.some(({ reason }) => !['unwatched-pods', 'unwatched-mount'].includes(reason.code))
  );
}

/** Finds the Secret's keys that are built from the path's old values, and those that may get a new one. */
async function tracePath(
  context: Context,
  reader: SyncedSecret,
  path: VaultPath,
  writes: readonly PlannedWrite[],
): Promise<{ readonly stored: readonly string[]; readonly replaced: SecretKeys }> {
  const { vault, secretSync, call } = context;
  const { metadata, tree } = await readPath(context, path, true);
  const effectOf = async (keys: readonly KeyName[]): Promise<SecretEffect | undefined> => {
    if (keys.length === 0) return { reader, state: 'unchanged' };
    const effects = await secretSync.predictEffects({ path, keys, tree }, vault, call);
    return effects.find((each) => isSame(each.reader, reader));
  };
  const existing = findLeaves(tree).names;
  // A value that the bot made up isn't a copy of a running one, unless this ExternalSecret has delivered it.
  const madeUp = existing.filter(
    (key) => hasNeverSynced(reader) && (hasGeneratedValue(metadata, key) || hasPlaceholder(metadata, key)),
  );
  const written = writes.flatMap((each) => (each.path === path ? [...each.generated, ...each.entered] : []));
  const [ofOld, ofNew] = await Promise.all([effectOf(existing), effectOf([...madeUp, ...written])]);
  return { stored: ofOld?.state === 'changed' ? ofOld.keys : [], replaced: keysThatMayChange(ofNew) };
}

function isSame(a: SyncedSecret, b: SyncedSecret): boolean {
  return formatObjectName(a) === formatObjectName(b);
}

function keysThatMayChange(effect: SecretEffect | undefined): SecretKeys {
  if (effect?.state === 'changed') return effect.possibleKeys && [...effect.keys, ...effect.possibleKeys];
  return effect?.state === 'unchanged' ? [] : undefined;
}
