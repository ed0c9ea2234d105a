/** Finds the objects that hold a value and that the bot can neither update nor verify, such as copies of a Secret. */

import { attempt } from '../../core/async/interruption.ts';
import type { VaultPath } from '../../core/names/names.ts';
import { clusterKind, type UnverifiableHolder, type ValueLocations } from '../../core/ports/other-holders.ts';
import type { Reason } from '../../core/reasons/reason.ts';
import { hasLeakInUseFrom } from '../../keys/state/leaks-in-use.ts';
import { readOrphans, wasSyncedFrom } from '../orphans/read.ts';
import type { OrphanedSecret } from '../orphans/record.ts';
import type { Holder } from '../verdict/inventory.ts';
import type { PlanContext } from './plan/context.ts';
import { type OtherHolder, unverifiableHolder } from './state.ts';

/** Limits the list, because it is saved in the operation's journal. */
const maxHolders = 30;

/**
 * Searches for such objects, and changes nothing. If the bot can't read a place where they might be, that place gets
 * an entry too. So an empty list means that there really are none.
 */
export async function findOtherHolders(
  context: Pick<PlanContext, 'cluster' | 'workloads' | 'secretSync' | 'records' | 'vault' | 'call'>,
  locations: ValueLocations,
): Promise<readonly OtherHolder[]> {
  const { cluster, workloads, call } = context;
  // After a longer outage, the caller's list of readers may be outdated, so recovering now wouldn't make up for it.
  if (cluster.health().isInterrupted) await cluster.reconnect();
  const {
    problems: [problem],
    cause,
    unreachable = [],
  } = cluster.health();
  // `workloads.otherHolders` reports the clusters in `unreachable`, so only a problem without one is reported here.
  if (problem !== undefined && unreachable.length === 0) {
    const reason: Reason = { code: 'cache-outdated', problem: cause ?? problem };
    return [unverifiableHolder({ kind: '', name: 'the cluster', reason })];
  }
  const found = (
    await Promise.all([findOrphanedHolders(context, locations), workloads.otherHolders(locations, call)])
  ).flat();
  const { harmless = [], open = [] } = Object.groupBy(found, ({ reason }) =>
    reason.code === 'rerun-by-reloader' ? 'harmless' : 'open',
  );
  return uniqueHolders([
    ...limitHolders(open, { code: 'too-many-holders' }),
    ...limitHolders(harmless, { code: 'rerun-by-reloader' }).map((each) => ({
      ...each,
      state: 'unaffected' as const,
    })),
  ]);
}

/** The workloads whose Secret was synced from one of the locations, and no longer is. */
async function findOrphanedHolders(
  context: Parameters<typeof findOtherHolders>[0],
  locations: ValueLocations,
): Promise<readonly UnverifiableHolder[]> {
  const { paths = [], roles = [] } = locations;
  if (paths.length + roles.length === 0) return [];
  const { orphans, problem } = await readOrphans(context, context.call);
  const synced = orphans.filter(({ secret }) => wasSyncedFrom(secret, context.vault.identity, locations));
  const settled = await Promise.all(synced.map(({ secret }) => isSettled(context, secret, paths)));
  const holders = synced
    .filter((_, at) => !settled[at])
    .map(({ workload: { kind, namespace, name }, reason }) => ({ kind, namespace, name, reason }));
  if (problem === undefined) return holders;
  return [...holders, { kind: '', name: 'other apps', reason: { code: 'orphans-unchecked', problem } }];
}

/** A dismissal isn't about leaks, so it doesn't count while one that was reported before it is open. */
async function isSettled(
  { vault, call }: Pick<PlanContext, 'vault' | 'call'>,
  { dismissal, paths }: OrphanedSecret,
  changed: readonly VaultPath[],
): Promise<boolean> {
  if (dismissal === undefined) return false;
  return attempt(call, async () => {
    const shared = paths.filter((path) => changed.includes(path));
    const all = await Promise.all(shared.map((path) => vault.metadata(path, call)));
    return !all.some((metadata) => hasLeakInUseFrom(metadata, dismissal.at));
  }).recover(() => false);
}

/** Whether the holder is a pod that the bot can't restart, but whose file the kubelet updates. */
export function isMountOnly({ reason }: Pick<OtherHolder, 'reason'>): boolean {
  return reason?.code === 'unwatched-mount';
}

/** Returns the key that the holder stands for, if it is one that may contain another key's old value. */
export function copyKeyOf({ reason }: Pick<Holder, 'reason'>): string | undefined {
  return reason?.code === 'may-contain-credential' ? reason.key : undefined;
}

/** Whether it is a key that may contain another key's old value, which hasn't leaked. It only keeps a result from being green. */
export function isNeutralDoubt({ state, reason }: Pick<Holder, 'state' | 'reason'>): boolean {
  return state === 'unaffected' && copyKeyOf({ reason }) !== undefined;
}

/** `reason` is for the entry that stands for those that are cut off. */
function limitHolders(found: readonly UnverifiableHolder[], reason: Reason): readonly OtherHolder[] {
  // Entries that stand for a whole unchecked cluster come first, so that `maxHolders` never cuts one off. If the list
  // is too long, one object of each namespace follows, because grants and freezes apply to namespaces.
  const groups = found.length > maxHolders ? [...Map.groupBy(found, (each) => each.namespace).values()] : [];
  const firsts = groups.flatMap((group) => group.slice(0, 1));
  const sorted = [...found.filter(({ kind }) => kind === clusterKind), ...firsts, ...found];
  const holders = uniqueHolders(sorted.map(unverifiableHolder));
  if (holders.length <= maxHolders) return holders;
  const name = `${holders.length - maxHolders + 1} more objects`;
  const rest = unverifiableHolder({ kind: '', name, reason });
  return [...holders.slice(0, maxHolders - 1), rest];
}

/** Keeps the last entry for each object, but never replaces one that prevents success with one that doesn't. */
export function uniqueHolders(holders: readonly OtherHolder[]): readonly OtherHolder[] {
  const unique = new Map<string, OtherHolder>();
  for (const each of holders) {
    const key = `${each.kind}/${each.namespace}/${each.name}`;
    if (each.state !== 'unaffected' || !unique.has(key)) unique.set(key, each);
  }
  return [...unique.values()];
}
