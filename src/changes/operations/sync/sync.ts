/** The operation that finishes delivering the current values in Vault. */

import { fallBackTo, isRecoverable } from '../../../core/async/interruption.ts';
import { waitUntil } from '../../../core/async/poll.ts';
import { formatObjectName, type KeyName, type VaultPath } from '../../../core/names/names.ts';
import type { MetadataChange } from '../../../core/ports/vault.ts';
import { isFailure } from '../../../core/reasons/pods.ts';
import type { ResultEntry, ResultFacts } from '../../../core/result/schema.ts';
import { defineOperation, type StepContext, type WatchContext } from '../../../engine/operation.ts';
import { confirmation, usage } from '../../../keys/state/record.ts';
import { afterDelivery } from '../../delivery/after-delivery.ts';
import { changeOfDelivery } from '../../delivery/change.ts';
import { singleDelivery } from '../../delivery/deliveries.ts';
import { deliveryFacts } from '../../delivery/facts.ts';
import { isVerifiedEverywhere } from '../../delivery/inventory.ts';
import { findHealthProblem, hasSettled, listPodsOf } from '../../delivery/observe-pods.ts';
import { prepareClusters } from '../../delivery/pipeline.ts';
import { inspectionContextOf } from '../../delivery/plan/context.ts';
import { skipRestart } from '../../delivery/plan/restart-decision.ts';
import { isEarlierCrash } from '../../delivery/pods/earlier-crashes.ts';
import {
  formatWorkload,
  isBroken,
  isUnfinished,
  mayHaveReadStandby,
  touchedByDelivery,
} from '../../delivery/state.ts';
import { takeOverFromReloader } from '../../delivery/steps/prepare.ts';
import { restartConsumers } from '../../delivery/steps/restart.ts';
import { checkLeaks } from '../../leaks/check.ts';
import { finishLeaks } from '../../leaks/finish.ts';
import { recordWayBack } from '../../way-back/record.ts';
import { findDeliveredKeys } from '../../write/delivered-keys.ts';
import { checkNewest } from '../../write/newer-version.ts';
import { recordVerifiedSwitch } from '../../write/record-user-pair.ts';
import {
  clearStaleRead,
  type LeakDecision,
  recordStaleRead,
  recordVerifiedVersion,
} from '../../write/record-version.ts';
import { findUnusedKeys } from '../../write/unused-keys.ts';
import { testAtIssuer } from '../set/test-at-issuer.ts';
import { restartAndTest, syncAndTest } from '../version/steps.ts';
import { syncCard } from './cards.ts';
import { unhealthyWorkloads, unverifiedWorkloads } from './inventory.ts';
import { stepsOfSync } from './plan-steps.ts';
import { resyncedSuffix, SyncState, unknownWorkloadsOf } from './state.ts';

/**
 * Forces a sync and finishes an incomplete rotation: restarts the workloads that still have an older version, then
 * verifies the result. Safe to repeat.
 */
export const sync = defineOperation({
  kind: 'sync',
  state: SyncState,
  card: syncCard,
  facts: syncFacts,
  check,
  deliveries: (state) => [singleDelivery(state, 'existing')],
  planSteps: stepsOfSync,
  change: (state) =>
    changeOfDelivery(
      'sync',
      state,
      [],
      state.versions.flatMap(({ path, entered = [] }) =>
        entered.length > 0 ? [`issuer ${path}` as const] : [],
      ),
    ),
  touches: (state) => [...touchedByDelivery(state), ...(state.leakedVersions ?? []).map(({ path }) => path)],
  ...afterDelivery,
  watch: { ...afterDelivery.watch, findChange },
  steps: [
    { name: 'prepare', run: prepareClusters },
    {
      name: 'sync',
      run: (context) =>
        testEntered(context).then(() => syncAndTest(context, undefined, { acceptsRemovals: true })),
    },
    { name: 'restart', run: (context) => restartAndTest(context, undefined, restartAfterReloader) },
    { name: 'prove', run: (context) => recordDelivery(context).then(() => noteWayBack(context)) },
  ],
});

async function noteWayBack(context: StepContext<SyncState>): Promise<void> {
  const hasFailingApp = unhealthyWorkloads(context.state).some(({ state }) => state === 'failing');
  const wayBack = await recordWayBack(context, context.state.versions, hasFailingApp);
  if (wayBack !== undefined) await context.save({ wayBack });
}

/** An app may only fail after its version has been recorded as verified. */
async function findChange(
  context: WatchContext<SyncState>,
  timeoutMs: number,
): Promise<Partial<SyncState> | undefined> {
  const change = await afterDelivery.watch.findChange(context, timeoutMs);
  if (change === undefined) return undefined;
  const wayBack = await recordWayBack(
    { ...context, state: { ...context.state, ...change } },
    context.state.versions,
  );
  return wayBack === undefined ? change : { ...change, wayBack };
}

async function testEntered(context: StepContext<SyncState>): Promise<void> {
  for (const { path, version, entered = [] } of context.state.versions)
    await testAtIssuer(context, { path, version, keys: entered });
}

function isAnyReloaded({ consumers }: SyncState): boolean {
  return consumers.some((each) => each.by === 'reloader' && isUnfinished(each));
}

/** Reloader begins its restarts within this time. */
const reloaderDelayMs = 5_000;

async function restartAfterReloader(cluster: StepContext<SyncState>): Promise<void> {
  for (const version of cluster.state.versions) await recordStaleRead(cluster, version);
  skipRepeatedRestarts(cluster);
  await waitForReloader(cluster);
  await restartConsumers(cluster);
}

/** Another restart can't make up for a stale read while this sync may be stale too. */
function skipRepeatedRestarts(cluster: StepContext<SyncState>): void {
  const { readers, consumers } = cluster.state;
  const mayBeStale = new Set(readers.filter(mayHaveReadStandby).map(formatObjectName));
  if (mayBeStale.size === 0) return;
  cluster.update({
    consumers: consumers.map((each) =>
      isUnfinished(each) &&
      each.mark?.endsWith(resyncedSuffix) &&
      each.readers.some((name) => mayBeStale.has(name))
        ? skipRestart(each, { code: 'secret-not-synced' })
        : each,
    ),
  });
}

async function waitForReloader(context: StepContext<SyncState>): Promise<void> {
  if (!isAnyReloaded(context.state)) return;
  await context.clock.sleep(reloaderDelayMs, context.call.signal);
  await takeOverFromReloader(context);
}

const podPollMs = 2_000;

/** Checks that the workloads that weren't restarted work. A value is recorded as verified only after they have settled. */
async function checkKeptWorkloads(context: StepContext<SyncState>): Promise<void> {
  const { clock, state } = context;
  const { kept = [], versions, login, settleMs, rolloutMs } = state;
  const limits = { settleSeconds: settleMs / 1000, rolloutSeconds: rolloutMs / 1000 };
  const mustSettle = versions.length > 0 || login !== undefined;
  let checked = kept;
  let first: Awaited<ReturnType<typeof listPodsOf>> | undefined;
  const settledAt = clock.monotonic() + settleMs;
  await waitUntil(
    context,
    { intervalMs: podPollMs, timeoutMs: mustSettle ? settleMs + rolloutMs : 0 },
    async () => {
      const pods = await listPodsOf(context, kept);
      first ??= pods;
      const awaitsNextStart = ({ reason, ...workload }: (typeof kept)[number]): boolean => {
        const [then, now] = [first, pods].map((lists) => lists?.get(formatWorkload(workload)));
        return (
          reason?.code === 'pod-failing' &&
          Array.isArray(then) &&
          Array.isArray(now) &&
          isEarlierCrash(reason.problem, then, now)
        );
      };
      checked = kept.map((each) => ({
        ...each,
        reason: findHealthProblem(pods.get(formatWorkload(each)) ?? [], clock, limits),
      }));
      const failing = checked.filter(({ reason }) => isFailure(reason));
      if (failing.length > 0) return !failing.every(awaitsNextStart);
      return (
        clock.monotonic() >= settledAt || [...pods.values()].every((each) => hasSettled(each, clock, limits))
      );
    },
  );
  if (checked.some(({ reason }, index) => (reason ?? kept[index]?.reason) !== undefined))
    await context.save({ kept: checked });
}

/** The journal only has the paths whose version wasn't verified. The secret may have been deleted since. */
function findPathsOf(context: StepContext<SyncState>, target: string): readonly VaultPath[] {
  try {
    return inspectionContextOf(context, context.state).secrets.find(target, 'sync').paths;
  } catch (error) {
    if (!isRecoverable(error, context.call)) throw error;
    return [];
  }
}

/** A sync's result names no version, so it doesn't depend on Vault's answer. */
async function isSuperseded(context: StepContext<SyncState>): Promise<boolean> {
  const { versions, target } = context.state;
  const paths = findPathsOf(context, target);
  for (const path of new Set([...versions.map((each) => each.path), ...paths]))
    await checkNewest(context, versions.find((each) => each.path === path) ?? { path }, false);
  return !isVerifiedEverywhere(context.state);
}

interface Checked {
  /** The state from before the leaks were checked. What that check adds only holds back its own key. */
  readonly progress: SyncState;
  readonly leaks: ReadonlyMap<VaultPath, LeakDecision | undefined>;
}

async function recordDelivery(context: StepContext<SyncState>): Promise<void> {
  const progress = context.state;
  if (isBroken(progress)) return;
  const leaks = new Map<VaultPath, LeakDecision | undefined>();
  for (const { path, version, isLeak } of progress.versions)
    leaks.set(path, isLeak && (await checkLeaks(context, { path, version, isLeak })));
  const checked = { progress, leaks };
  return isVerifiedEverywhere(context.state)
    ? recordVerified(context, checked)
    : recordKeys(context, checked);
}

async function recordVerified(context: StepContext<SyncState>, checked: Checked): Promise<void> {
  await checkKeptWorkloads(context);
  const { versions, login, unknown } = context.state;
  if (unhealthyWorkloads(context.state).length > 0 || (await isSuperseded(context))) return;
  if (unknown.length > 0) return recordKeys(context, checked);
  for (const { path, version, confirms, undelivered = [], unused = [] } of versions)
    await recordVerifiedVersion(context, path, version, {
      leaks: checked.leaks.get(path),
      usage: await findUsage(context, { path, version }, [...new Set([...undelivered, ...unused])]),
      more: confirms ? [confirmation(context, path, version, confirms)] : [],
    });
  if (login !== undefined)
    await recordVerifiedSwitch(context, { ...login, operation: login.operation ?? context.id });
  await finishLeaks(context);
}

/** Call it once the kept workloads are known to work. */
async function findUsage(
  context: StepContext<SyncState>,
  { path, version }: Pick<SyncState['versions'][number], 'path' | 'version'>,
  keys: readonly KeyName[],
): Promise<MetadataChange | undefined> {
  if (keys.length === 0) return undefined;
  const { state } = context;
  const running = (state.kept ?? []).map(formatWorkload);
  const unused = await findUnusedKeys(inspectionContextOf(context, state), state, { path, keys, running });
  return usage(version, keys, unused);
}

/** A holder that stays open only holds back its own keys. */
async function recordKeys(
  context: StepContext<SyncState>,
  { progress: state, leaks }: Checked,
): Promise<void> {
  for (const { path, version, undelivered = [], confirms = [] } of state.versions) {
    await recordStaleRead(context, { path, version });
    await clearStaleRead(context, { path, version });
    const planning = inspectionContextOf(context, state);
    const { leaked = [], open = [] } = leaks.get(path) ?? {};
    const candidates = [...new Set([...undelivered, ...leaked])];
    const delivered = await findDeliveredKeys(
      planning,
      state,
      { path, keys: candidates },
      state.unknown,
    ).catch(fallBackTo<readonly KeyName[]>([], context.call));
    const keys = delivered.filter((key) => !open.includes(key));
    if (keys.length === 0) continue;
    await checkKeptWorkloads(context);
    if (unhealthyWorkloads(context.state).length > 0) return;
    const confirmed = confirms.filter((key) => keys.includes(key));
    await recordVerifiedVersion(context, path, version, {
      keys,
      leaks: leaks.get(path),
      usage: await findUsage(context, { path, version }, keys),
      more: [confirmation(context, path, version, confirmed)],
    });
  }
}

/** Checks the `sync` permission in every namespace that still has an ExternalSecret to sync. */
function check({ state, permissions, actor }: StepContext<SyncState>): void {
  for (const reader of state.readers.filter(isUnfinished)) {
    permissions.require(actor, 'sync', { namespace: reader.namespace });
  }
}

function syncFacts(state: SyncState): ResultFacts {
  const facts = deliveryFacts(state);
  const all = [...(state.kept ?? []), ...unknownWorkloadsOf(state)];
  const byName = new Map(all.map((each) => [formatWorkload(each), each]));
  const unknown = unverifiedWorkloads(state).flatMap((holder): readonly ResultEntry<'workloads'>[] => {
    const workload = byName.get(holder.name);
    return workload === undefined
      ? []
      : [{ kind: workload.kind, name: formatObjectName(workload), state: holder.state }];
  });
  const upToDate = isVerifiedEverywhere(state) && unknown.length === 0 && state.unsupported === undefined;
  return { ...facts, upToDate, workloads: [...(facts.workloads ?? []), ...unknown] };
}
