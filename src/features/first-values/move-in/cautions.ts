/** Carries open leaks and restrictive marks over to a copy. Nothing that permits or proves something follows it. */

import { readPath } from '../../../changes/operations/version/plan.ts';
import { formatObjectName, type KeyName, type VaultPath } from '../../../core/names/names.ts';
import type { MetadataPatch } from '../../../core/ports/vault.ts';
import type { StepContext } from '../../../engine/operation.ts';
import { LeakedObjects } from '../../../keys/leaks/leaked-objects.ts';
import { leakedPathsOf } from '../../../keys/leaks/leaked-paths.ts';
import { keysInUse } from '../../../keys/leaks/path-record.ts';
import { copySourcePatch } from '../../../keys/metadata/copy-sources.ts';
import type { StoredEntries } from '../../../keys/metadata/lists.ts';
import { isStricter, locationsPatch, readLocations } from '../../../keys/metadata/locations.ts';
import { updateHistory } from '../../../keys/metadata/update.ts';
import { leakReportPatch } from '../../../keys/metadata/values/leak-reports.ts';
import { includesKey } from '../../../keys/selection/missing.ts';
import { findLeaves } from '../../../keys/selection/nested.ts';
import { findUnreplacedLeaks } from '../../../keys/state/leaks-in-use.ts';
import { lastReadersOf } from '../../unread-paths/exports.ts';
import { copiedLeakCard, leaksUncheckedCard } from './cards.ts';
import { secretsMadeFrom } from './former-paths.ts';
import type { MoveInState } from './state.ts';

/** Safe to repeat. */
export async function copyCautions(context: StepContext<MoveInState>): Promise<void> {
  for (const path of await findOrigins(context)) await copyCautionsFrom(context, path);
}

/** A copied Secret may have got its values from a path that the app no longer reads. */
async function findOrigins(context: StepContext<MoveInState>): Promise<readonly VaultPath[]> {
  const { from, secrets, members, target } = context.state;
  if (from !== undefined) return [from.path];
  const { view, secretSync, call } = context;
  const stored = await lastReadersOf(context).get(call);
  return (stored?.record ?? [])
    .filter((each) => secretsMadeFrom(view, each, target).some((name) => secrets.includes(name)))
    .map(({ path }) => path)
    .filter((path) => !secretSync.readersOf(path).some((each) => members.includes(formatObjectName(each))));
}

async function copyCautionsFrom(context: StepContext<MoveInState>, from: VaultPath): Promise<void> {
  const { records, call, clock, actor: by, state } = context;
  const { metadata: old } = await readPath(context, from, true);
  const leakedPaths = leakedPathsOf(context, records);
  // The record still has a leak that another tool has erased from the metadata.
  const { paths, rejectedRecordOf } = await new LeakedObjects(records).list(call);
  if (rejectedRecordOf(leakedPaths.nameOf(from)))
    await context.reply(leaksUncheckedCard(state.target, by), 'leaks unchecked');
  const recorded = leakedPaths.among(paths);
  const open = [
    ...recorded.filter(({ path }) => path === from).flatMap(keysInUse),
    ...findUnreplacedLeaks({}, old).map(({ key }) => key),
  ];
  const at = new Date(clock.now()).toISOString();
  for (const { path, keys } of state.paths) {
    const { names } = findLeaves((await readPath(context, path, true)).tree);
    const copied = names.filter((key) => keys.length === 0 || includesKey(keys, key));
    if (copied.length === 0) continue;
    const leaked = copied.filter((key) => open.includes(key));
    await updateHistory(
      context,
      path,
      (metadata) => marksPatch(old, metadata, copied),
      (metadata) => (leaked.length === 0 ? {} : leakReportPatch(metadata, leaked, at, leaked)),
      (metadata) =>
        copySourcePatch(metadata, { path: from, sourceVersion: old.currentVersion, keys: copied }),
    );
    if (leaked.length === 0) continue;
    await leakedPaths.confirm({ path, target: state.target, by }, context);
    await context.reply(copiedLeakCard(state.target, by), 'copied leak');
  }
}

/** For the sync that delivers the copy. */
export async function copiedLeakField(context: StepContext<MoveInState>): Promise<{ hasCopiedLeak?: true }> {
  const { paths } = context.state;
  const all = await Promise.all(paths.map(({ path }) => readPath(context, path, true)));
  return all.some(({ metadata }) => findUnreplacedLeaks({}, metadata).length > 0)
    ? { hasCopiedLeak: true }
    : {};
}

function marksPatch(old: StoredEntries, metadata: StoredEntries, keys: readonly KeyName[]): MetadataPatch {
  const [before, now] = [readLocations(old, keys), readLocations(metadata, keys)];
  const marks = keys.flatMap((key) => {
    const mark = before.get(key) ?? 'vault-only';
    if (mark === 'not-secret' || !isStricter(mark, now.get(key) ?? 'vault-only')) return [];
    return [[key, mark === 'unreadable' ? 'encryption-key' : mark] as const];
  });
  return marks.length === 0 ? {} : locationsPatch(metadata, new Map(marks));
}
