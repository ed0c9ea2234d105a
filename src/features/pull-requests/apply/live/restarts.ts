/** Finds the running apps that take every key of a Secret, and whose pods don't show that they have the added ones. */

import { observeConsumers } from '../../../../changes/delivery/observe-pods.ts';
import { keepsPreviousValue } from '../../../../changes/delivery/plan/restart-decision.ts';
import { newestVersion } from '../../../../changes/holders/newest-value.ts';
import { isBehind, mayHaveReloaded } from '../../../../changes/holders/workload-values.ts';
import { withReading } from '../../../../changes/reading/reading.ts';
import type { Call } from '../../../../core/async/call.ts';
import { attempt } from '../../../../core/async/interruption.ts';
import type { SyncedSecret } from '../../../../core/ports/secret-sync.ts';
import { isFixedAtStart, mayIgnoreFileUpdates, type Workload } from '../../../../core/ports/workloads.ts';
import type { ApplyContext } from '../../../../workflows/proposals/proposal.ts';

/** `awaits-reloader` means that Reloader should restart an app, and hasn't yet. */
type Restarts = 'done' | 'awaits-reloader' | 'needed';

/** An app with `envFrom`, or with a mount of the whole Secret, needs no edit to get an added key. */
function takesEveryKeyAtStart(workload: Workload): boolean {
  const references = workload.references ?? workload.uses.map((use) => ({ use, keys: undefined }));
  return (
    keepsPreviousValue(workload) &&
    references.some(
      (each) =>
        each.keys === undefined &&
        (isFixedAtStart(each) || (each.use === 'volume' && mayIgnoreFileUpdates(workload))),
    )
  );
}

/** If the time of an edit is unknown, only the write counts, as it does for `status`. */
function editTimeOf({ editedAt = 0 }: SyncedSecret): number {
  return Number.isFinite(editedAt) ? editedAt : 0;
}

/** A Reloader annotation shows nothing, because Reloader may be down, or may not watch the namespace. */
export async function checkRestartedPods(context: ApplyContext, call: Call): Promise<Restarts> {
  const { state, cluster, workloads, secretSync, vault } = context;
  const { object, progress, path } = state;
  if (progress.change !== 'add' || progress.secret === undefined) return 'done';
  if (!cluster.health().ready) return 'needed';
  const takers = workloads.workloadsUsing(object.namespace, progress.secret).filter(takesEveryKeyAtStart);
  if (takers.length === 0) return 'done';
  const reader = secretSync.externalSecret(object);
  if (reader === undefined || path === undefined) return 'needed';
  return attempt(context.call, async (): Promise<Restarts> => {
    const metadata = await vault.metadata(path, call);
    const version = newestVersion(path, metadata);
    const known = await withReading(
      { ...context, call },
      [{ ...version, metadata }],
      takers.map((workload) => ({ workload, reader })),
    );
    const consumers = known.filter(({ workload }) => takesEveryKeyAtStart(workload));
    if (consumers.some(({ workload }) => workload.restartedBy.who !== 'reloader')) return 'needed';
    // The value may have been in Vault, and even verified, long before the ExternalSecret was edited to read it.
    const addedAt = Math.max(Date.parse(version.writtenAt) || 0, editTimeOf(reader));
    const added = {
      isReadBy: () => true,
      writtenAt: new Date(addedAt).toISOString(),
      isWrittenByBot: true,
      isProven: false,
    };
    const behind = (await observeConsumers({ workloads, call }, consumers)).filter(
      (each) => isBehind(each, added, 'no') || isBehind(each, added, 'unknown'),
    );
    if (behind.length === 0) return 'done';
    return behind.every((each) => mayHaveReloaded(each, added)) ? 'needed' : 'awaits-reloader';
  }).recover((): Restarts => 'needed');
}
