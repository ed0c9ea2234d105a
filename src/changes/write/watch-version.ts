/** Watches the pods of a version, and keeps its record in Vault in line with them. */

import { decisionCall } from '../../core/async/decision.ts';
import { fallBackTo } from '../../core/async/interruption.ts';
import type { VaultPath } from '../../core/names/names.ts';
import { isInLaterPod } from '../../core/reasons/pods.ts';
import { readChanges } from '../../keys/metadata/changes.ts';
import { pathStateOf } from '../../keys/state/path.ts';
import { wasReplaced } from '../delivery/pods/blame.ts';
import { withReason } from '../delivery/pods/evidence.ts';
import { watchPods } from '../delivery/pods/watch.ts';
import { type ConsumerProgress, isFailingConsumer } from '../delivery/state.ts';
import { retractVerifiedVersion } from './record-version.ts';
import type { VersionState } from './state.ts';

type Context = Parameters<typeof watchPods>[0] & Parameters<typeof retractVerifiedVersion>[0];

/** Like `watchPods`. A pod that was created after the check may have a newer version, and then doesn't speak for this one. */
export async function watchVersion(
  context: Context,
  { path, version }: { readonly path: VaultPath; readonly version?: number | undefined },
  watched: readonly ConsumerProgress[],
  waitMs: number,
): Promise<ConsumerProgress[] | undefined> {
  const changed = await watchPods(context, watched, waitMs);
  if (changed === undefined || version === undefined) return changed;
  const isUnclear = changed.map(
    (each, index) =>
      (isInLaterPod(each.reason) || wasReplaced(each)) &&
      !['failed', 'late'].includes(watched[index]?.state ?? ''),
  );
  const metadata = isUnclear.includes(true)
    ? await context.vault.metadata(path, decisionCall(context)).catch(fallBackTo(undefined, context.call))
    : undefined;
  const newest = metadata?.currentVersion ?? version;
  const consumers = watched.map((each, index) =>
    isUnclear[index] && newest > version
      ? withReason(each, each.state, { code: 'superseded', newest })
      : (changed[index] ?? each),
  );
  if (consumers.some(isFailingConsumer))
    await retractVerifiedVersion(context, { path, version }, { consumers });
  return consumers;
}

/** Finds the verified version that has given the keys other values than a failed version did. */
export async function findReplacement(
  context: Context,
  {
    path,
    version = Number.POSITIVE_INFINITY,
  }: { readonly path: VaultPath; readonly version?: number | undefined },
  keys: VersionState['properties'],
): Promise<VersionState['replacedBy']> {
  const metadata = await context.vault
    .metadata(path, decisionCall(context))
    .catch(fallBackTo(undefined, context.call));
  if (metadata === undefined) return undefined;
  const delivered = pathStateOf(metadata).delivered ?? 0;
  const change = readChanges(metadata).get(delivered);
  if (change === undefined || delivered <= version) return undefined;
  const { restores } = change;
  const isReplaced =
    restores === undefined ? keys.every(({ name }) => change.keys.includes(name)) : restores < version;
  return isReplaced ? { version: delivered, isUndo: restores !== undefined } : undefined;
}
