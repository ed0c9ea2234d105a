/** Starts scheduled rotations during the nightly window. */

import { z } from 'zod';
import { planContextOf } from '../../../changes/delivery/plan/context.ts';
import type { Call } from '../../../core/async/call.ts';
import { deciding } from '../../../core/async/decision.ts';
import { transientCodes } from '../../../core/errors.ts';
import { KeyName, VaultPath } from '../../../core/names/names.ts';
import { isFullyVisible } from '../../../core/ports/cluster.ts';
import { type DailyHours, isWithin, localTime } from '../../../core/time.ts';
import { everyWhileLeading, type Loop } from '../../../engine/loops.ts';
import type { Context, RequestContext, StartRequest } from '../../../engine/operation.ts';
import type { RecordKind, RecordStore } from '../../../engine/records/records.ts';
import { type StartContext, start } from '../../../engine/start.ts';
import { type OverdueRotation, preferredReader } from '../../../keys/catalog/metadata-cache.ts';
import { splitByIssuer, type WorkerPort } from '../../../keys/selection/issuer-entries.ts';
import type { Freezes } from '../../freeze/store.ts';
import type { Guards } from '../../gate/guard.ts';
import { shareLosses } from '../../lost-data/open-losses.ts';
import { defaultCheckIntervalMs, type MountTaskOptions } from '../../todo/task-options.ts';
import { batchType } from '../batch/batch.ts';
import { waitingItem } from '../batch/item.ts';
import { finalItems, problemItems } from '../batch/progress.ts';
import type { PlannedPath, PlannedRole } from '../batch/selection.ts';
import { BatchState, clusterFields, type ItemRotation, isRoleItem, scheduledScope } from '../batch/state.ts';
import { type ReportedProblems, withReportedProblems } from './reported.ts';
import { type Candidate, selectForTonight } from './selection.ts';

/** 'stopped' means that a batch broke an app, or ended after a write that it couldn't deliver. */
export type ScheduledOutcome = 'continue' | 'stopped';

export interface ScheduledRotationOptions
  extends Pick<
    MountTaskOptions,
    'metadataCache' | 'cluster' | 'secretSync' | 'records' | 'role' | 'clock' | 'log' | 'instance'
  > {
  readonly hours: DailyHours;
  /**
   * Set for all but the first KV mount of a Vault server. The server's static roles appear under each of its mounts,
   * but must be rotated only once.
   */
  readonly skipsRoles?: boolean;
  /**
   * Rotates the due values on behalf of the user `by`, and reports the result like any other rotation. After
   * 'stopped', nothing else is rotated that night.
   */
  readonly rotate: (
    due: readonly OverdueRotation[],
    by: string,
    night: string,
    call: Call,
  ) => Promise<ScheduledOutcome>;
  /** Checks that Vault still has the data that the bot has seen. */
  readonly data?: { verify(call: Call): Promise<boolean> };
  readonly checkIntervalMs?: number;
}

/** The date of the last night on which scheduled rotations ran. */
export const lastScheduledRun: RecordKind<string> = {
  name: 'auto-rotations',
  schema: z.string().max(10),
  replacesUnsigned: true,
};

/**
 * Once a night, rotates the due values whose policy allows automatic rotation, in sequence. The leader claims the
 * night first. If it then dies, the remaining values stay due until the next night.
 *
 * `later` are the other mounts, in rollout order. A failure in one mount stops the rotations in those after it.
 */
export function runScheduledRotations(
  options: ScheduledRotationOptions,
  ...later: readonly ScheduledRotationOptions[]
): Loop {
  const { hours, clock, role } = options;
  const isLeader = (): boolean => role() === 'leader';
  const night = (): string | undefined => {
    const now = clock.now();
    return isWithin(now, hours) ? localTime(now, hours.zone).date : undefined;
  };
  return everyWhileLeading(options, {
    name: 'scheduled rotations',
    everyMs: options.checkIntervalMs ?? defaultCheckIntervalMs,
    timeoutMs: 24 * 60 * 60_000,
    isLeader,
    async work(task) {
      const call = deciding(task);
      const tonight = night();
      if (tonight === undefined) return;
      // Claim the night for every mount before rotating anything. Otherwise, after a failure, the loop's next run
      // would find the later mounts unclaimed and rotate them after all.
      const batches: (() => Promise<ScheduledOutcome>)[] = [];
      for (const mount of [options, ...later]) {
        const due = Map.groupBy(await claimDueRotations(mount, tonight, call), ({ autoBy }) => autoBy ?? '');
        for (const [by, rotations] of due)
          batches.push(async () =>
            (await hasSameData(mount, call)) ? mount.rotate(rotations, by, tonight, call) : 'stopped',
          );
      }
      for (const rotate of batches) {
        if (night() === undefined || !isLeader() || (await rotate()) === 'stopped') return;
      }
    },
  });
}

async function hasSameData({ data, log }: ScheduledRotationOptions, call: Call): Promise<boolean> {
  if (data === undefined || (await data.verify(call))) return true;
  log.warn({ reason: 'Vault may have lost data, or can’t be checked' }, 'scheduled rotations are waiting');
  return false;
}

/**
 * Claims the night and returns its rotations. Returns none if the night is already claimed, if the cluster or
 * Vault can't be read yet, or if Vault may have lost data.
 */
async function claimDueRotations(
  options: ScheduledRotationOptions,
  night: string,
  call: Call,
): Promise<readonly OverdueRotation[]> {
  const { records, metadataCache, cluster, secretSync, instance, skipsRoles } = options;
  // Rotate nothing while a cluster is unavailable. The new value wouldn't be delivered there, and nobody is watching
  // who could finish the rotation later.
  if (!isFullyVisible(cluster)) return [];
  const nights = records.of({ ...lastScheduledRun, instance });
  const last = await nights.get(call);
  const { record, rejected } = last ?? {};
  // An unreadable record may be another release's claim on this night.
  if (record === night || rejected?.problem === 'unreadable') return [];
  if (!(await hasSameData(options, call))) return [];
  // Another bot pod may have changed a policy since it was cached.
  const { overdue, checked, unreadable } = await metadataCache.overdue(secretSync.externalSecrets(), call, {
    maxAgeMs: 0,
  });
  // Vault is sealed or unreachable: try again later.
  if (checked === 0 && unreadable > 0) return [];
  const claimed = await nights.save(last, night, call);
  if (claimed === undefined) return [];
  return overdue.filter(
    ({ autoBy, role }) => autoBy !== undefined && (role === undefined || skipsRoles !== true),
  );
}

/** Builds the initial state of the batch for a night's due rotations. */
export function scheduledBatchState(
  due: readonly ((PlannedPath & { readonly key: KeyName }) | PlannedRole)[],
  { since, settings }: Pick<BatchState, 'since' | 'settings'>,
  ports: WorkerPort,
): BatchState {
  const roles = due.flatMap((each) => (isRoleItem(each) ? [each] : []));
  const byPath = Map.groupBy(
    due.flatMap((each) => (isRoleItem(each) ? [] : [each])),
    ({ path }) => path,
  );
  const rotations: ItemRotation[] = [
    ...[...byPath].flatMap(([path, all]) =>
      splitByIssuer(
        ports,
        path,
        all.map(({ key }) => key),
      ).map((keys) => waitingItem(ports, { path, target: all[0]?.target ?? path, properties: keys })),
    ),
    ...roles.map(({ role, target }) => ({ role, target, state: 'waiting' as const })),
  ];
  return {
    scope: scheduledScope,
    isLeak: false,
    reason: 'scheduled rotation',
    rotations,
    left: [],
    since,
    settings: { ...settings },
  };
}

interface NightContext extends StartContext, Context, Pick<RequestContext, 'settings'> {
  readonly records: RecordStore;
  readonly guards: Guards;
  readonly freezes: Freezes;
}

/** Rotates the overdue values as one batch, with the actor's permissions. Posts nothing if there is no news. */
export function startDueRotations(
  context: NightContext,
  due: readonly OverdueRotation[],
): Promise<ScheduledOutcome> {
  return withReportedProblems(context, due, async (reported) => {
    const ready = due.filter((each) => !reported.isWaiting(each, context.clock.now()));
    return runBatch(context, ready, reported);
  });
}

async function runBatch(
  context: NightContext,
  due: readonly OverdueRotation[],
  reported: ReportedProblems,
): Promise<ScheduledOutcome> {
  const { settings, clock } = context;
  const all = due.map(({ role, ...each }) => {
    const target = preferredReader(each);
    return role
      ? { role, target }
      : { path: VaultPath.parse(each.path), target, key: KeyName.parse(each.key) };
  });
  const state = scheduledBatchState(all, { since: new Date(clock.now()).toISOString(), settings }, context);
  const planning = { ...context, ...planContextOf(context, settings), losses: shareLosses(context) };
  // Unlike a command, the schedule doesn't start without the record of lost data.
  await planning.losses();
  const selected = await selectForTonight(planning, state.rotations, due, reported);
  if (selected.length === 0) return 'continue';
  // If the batch doesn't end in this pod, another pod is still running it and its result is unknown.
  let outcome: ScheduledOutcome = 'stopped';
  const onFinalState: StartRequest['onFinalState'] = (final) => {
    // Another kind means that a rollback has taken over.
    if (final.kind !== batchType.kind) return;
    const batch = BatchState.parse(final.state);
    if (problemItems(batch).size === 0) outcome = 'continue';
    const isOutage = [...transientCodes, 'data-lost'].some((code) => code === final.fault?.code);
    if (!isOutage) reported.addFailure(findUnforeseenFailures(batch, selected), clock.now());
  };
  const rotations = selected.map(({ item }) => item);
  await start({ ...context, onFinalState }, batchType, { ...state, rotations, ...clusterFields(context) });
  for (const { values, cause } of selected) if (cause !== undefined) reported.add(values, cause);
  return outcome;
}

function findUnforeseenFailures(
  batch: BatchState,
  selected: readonly Candidate[],
): readonly OverdueRotation[] {
  return finalItems(batch).flatMap(({ state, reasons = [] }, index) => {
    const { values = [], cause } = selected[index] ?? {};
    const hasFailed =
      (state === 'failed' || state === 'unverified') && reasons.every(({ code }) => code !== 'frozen');
    return hasFailed && cause === undefined ? values : [];
  });
}
