/** The steps of a KV rotation, in order. Every other operation that writes a KV version has the same ones. */

import { poll } from '../../../core/async/poll.ts';
import { settleAll } from '../../../core/async/promises.ts';
import type { VaultWrite } from '../../../core/ports/secret-sync.ts';
import type { MetadataPatch, SecretValues } from '../../../core/ports/vault.ts';
import type { OperationStep, StepContext, WatchContext } from '../../../engine/operation.ts';
import type { VersionChange } from '../../../keys/metadata/changes.ts';
import type { StoredEntries } from '../../../keys/metadata/lists.ts';
import type { FormerKey } from '../../../keys/selection/removed.ts';
import { afterDelivery } from '../../delivery/after-delivery.ts';
import { isVerifiedEverywhere } from '../../delivery/inventory.ts';
import { restartClusters } from '../../delivery/pipeline.ts';
import { waitForPlannedClusters } from '../../delivery/plan/loading-clusters.ts';
import { watchIntervalMs } from '../../delivery/pods/watch.ts';
import { type DeliveryState, isBroken } from '../../delivery/state.ts';
import { prepareDelivery } from '../../delivery/steps/prepare.ts';
import { restartConsumers } from '../../delivery/steps/restart.ts';
import { finishLeaks } from '../../leaks/finish.ts';
import {
  testBeforeRestarts,
  testBeforeSync,
  testDuringRestarts,
  testOldValue,
} from '../../login-checks/steps.ts';
import { recordWayBack } from '../../way-back/record.ts';
import { noteNewerVersion } from '../../write/newer-version.ts';
import { recordDelivery, recordVersion } from '../../write/record.ts';
import { recordStaleRead, retractVerifiedVersion } from '../../write/record-version.ts';
import type { VersionState } from '../../write/state.ts';
import { findReplacement, watchVersion } from '../../write/watch-version.ts';
import { writeValues } from '../../write/write-step.ts';
import { syncFirstCluster } from '../first-sync.ts';
import { noteLateLeak } from '../restore/late-leak.ts';

/**
 * `write` produces the version. `moreMetadata` is stored together with the version's author. engine/run.ts checks the
 * permission before the first step, and the freezes before each. Journals store a step's index, so the order is fixed.
 */
export function versionSteps<State extends VersionState>(
  {
    action,
    afterVerifying,
    ...write
  }: OperationStep<State> &
    Pick<VersionChange, 'action'> & { readonly afterVerifying?: OperationStep<State>['run'] },
  moreMetadata?: (state: Readonly<State>, metadata: StoredEntries) => MetadataPatch,
) {
  const record = (context: StepContext<State>): Promise<void> =>
    recordVersion(context, action, (metadata) => {
      noteLateLeak(context, metadata, action === 'rollback');
      return moreMetadata?.(context.state, metadata) ?? {};
    });
  const sync = unlessAwaited<State>((context) =>
    syncAndTest(context, writeOf(context), { undone: undoneKeys(context.state) }),
  );
  return [
    { name: 'prepare', run: prepare },
    { name: write.name, run: (context) => write.run(context).then(() => aimLoginChecks(context)) },
    // The author is recorded meanwhile, so that it doesn't delay the new value.
    { name: 'sync', run: (context) => settleAll([record(context), sync(context)]) },
    {
      name: 'restart',
      run: unlessAwaited<State>((context) => restartAndTest(context, writeOf(context), restartUnlessUndone)),
    },
    {
      name: 'prove',
      run: unlessAwaited<State>((context) =>
        verifyVersion(context)
          .then(() => noteWayBack(context))
          .then(() => afterVerifying?.(context)),
      ),
    },
    // Last comes the undo, even after an error: engine/run.ts calls `startAfter` in rollback/trigger.ts, which
    // hands over to a rollback if the value broke an app or was refused. Otherwise, verdict/verdict.ts colours the card.
  ] as const satisfies readonly OperationStep<State>[];
}

function undoneKeys({ effects, before }: VersionState): readonly FormerKey[] | undefined {
  return effects?.removed?.map((key) => ({ key, version: before }));
}

/** Skips a step of the delivery if a pull request has yet to write other keys, and then delivers this version too. */
function unlessAwaited<State extends VersionState>(
  run: OperationStep<State>['run'],
): OperationStep<State>['run'] {
  return (context) => (context.state.awaitedKeys === undefined ? run(context) : Promise.resolve());
}

async function prepare(context: StepContext<VersionState>): Promise<void> {
  const isUnwritten = context.state.write.state === 'waiting';
  await waitForPlannedClusters(context, isUnwritten);
  if (isUnwritten) await testOldValue(context);
  // Reloader, Flux and database operators react as soon as a Secret changes, so their state is recorded first.
  await prepareDelivery(context, isUnwritten || !context.isResumed);
}

/** Writes the version that the operation's state describes; see `writeValues`. */
export function writeVersion(
  context: StepContext<VersionState>,
  values: SecretValues | undefined,
): Promise<void> {
  const { target, path, before, properties: keys } = context.state;
  return writeValues(context, values, { target, path, expected: before, keys });
}

/** Each login check runs as soon as its server should have the value: before the sync, after it, or after a restart. */
export async function syncAndTest(...[context, ...rest]: Parameters<typeof syncFirstCluster>): Promise<void> {
  await testBeforeSync(context);
  await syncFirstCluster(context, ...rest);
  await testBeforeRestarts(context);
}

export function restartAndTest<State extends DeliveryState>(
  context: StepContext<State>,
  written: VaultWrite | undefined,
  restart?: OperationStep<State>['run'],
): Promise<void> {
  const restarts = restartClusters(context, written, restart);
  return settleAll([restarts, testDuringRestarts(context, restarts)]);
}

/** `secret undo` can cancel the wait for the pods (engine/cancellation.ts). */
export async function restartUnlessUndone(cluster: StepContext<VersionState>): Promise<void> {
  const { mount, path, write } = cluster.state;
  await recordStaleRead(cluster, { path, version: write.version });
  return restartConsumers(cluster, waitSubject({ mount, path, version: write.version }));
}

export async function verifyVersion(context: StepContext<VersionState>): Promise<void> {
  await noteNewerVersion(context);
  const { state } = context;
  // The attempt before the restarts may have failed.
  await recordStaleRead(context, { path: state.path, version: state.write.version });
  if (isBroken(state))
    return retractVerifiedVersion(context, { path: state.path, version: state.write.version }, state);
  await recordDelivery(context);
  if (isVerifiedEverywhere(context.state)) await finishLeaks(context);
}

/** The version that this one replaced may be someone's typo, which an undo must not go back to. */
async function noteWayBack(context: StepContext<VersionState>): Promise<void> {
  const { path, write, restores } = context.state;
  if (restores !== undefined) return;
  const wayBack = await recordWayBack(context, [{ path, version: write.version, isOwn: true }]);
  if (wayBack !== undefined) await context.save({ wayBack });
}

export function writeOf({ state: { path, properties } }: StepContext<VersionState>): VaultWrite {
  return { path, keys: properties.map(({ name }) => name) };
}

/** A person who writes by hand may get a later version than was planned. */
function aimLoginChecks(context: StepContext<VersionState>): void {
  const {
    loginChecks,
    write: { version },
  } = context.state;
  if (version !== undefined && loginChecks?.some((each) => each.version !== version))
    context.update({ loginChecks: loginChecks.map((each) => ({ ...each, version })) });
}

/** Names the wait for one version's pods. The version keeps a request to end it from reaching a later rollback. */
export function waitSubject(
  written: Pick<VersionState, 'mount' | 'path'> & { readonly version: number | undefined },
): string {
  return `wait for ${written.mount}/${written.path} v${written.version}`;
}

type LaterChange = Partial<Pick<VersionState, 'consumers' | 'replacedBy'>>;

const watch = {
  ...afterDelivery.watch,
  durationMs: (state: VersionState): number => (state.replacedBy ? 0 : afterDelivery.watch.durationMs(state)),
  findChange(context: WatchContext<VersionState>, timeoutMs: number): Promise<LaterChange | undefined> {
    const { path, write, consumers: watched } = context.state;
    const written = { path, version: write.version };
    const findInPods = async (waitMs: number): Promise<LaterChange | undefined> => {
      const consumers = await watchVersion(context, written, watched, waitMs);
      return consumers && { consumers };
    };
    if (!isBroken(context.state)) return findInPods(timeoutMs);
    return poll(context, { intervalMs: watchIntervalMs(watched), timeoutMs }, async () => {
      const replacedBy = await findReplacement(context, written, context.state.properties);
      return replacedBy ? { replacedBy } : findInPods(0);
    });
  },
};

/** Like `afterDelivery`, but a version whose app fails afterwards also stops counting as verified. */
export const afterVersion = { ...afterDelivery, watch };
