/** Deletes the versions that a leak's own rotation had to keep, once a later command has finished the work. */

import { isRecoverable } from '../../core/async/interruption.ts';
import { KeyName, VaultPath } from '../../core/names/names.ts';
import type { StepContext } from '../../engine/operation.ts';
import { visibleNamespaces } from '../../engine/permissions/permissions.ts';
import { isIssuedElsewhere } from '../../keys/answer/answer.ts';
import { type AnswerPorts, answersAt } from '../../keys/answer/read.ts';
import type { Dated } from '../../keys/metadata/dates.ts';
import type { WorkerPort } from '../../keys/selection/issuer-entries.ts';
import { flatTree } from '../../keys/selection/nested.ts';
import { findUnreplacedLeaks } from '../../keys/state/leaks-in-use.ts';
import { pathStateOf } from '../../keys/state/path.ts';
import { keyStatesOf, setupOf } from '../../keys/state/read.ts';
import { findUnrevokedLeaks } from '../../keys/state/unrevoked-leaks.ts';
import { byDateAndStep } from '../../keys/state/work-order.ts';
import { isVerifiedEverywhere } from '../delivery/inventory.ts';
import { inspectionContextOf, type PlanContext } from '../delivery/plan/context.ts';
import { recheckDelivery } from '../delivery/recheck-delivery.ts';
import {
  type DeliveryState,
  formatWorkload,
  isBroken,
  type LeakedVersions,
  type TargetedDelivery,
} from '../delivery/state.ts';
import { visibilityFor } from '../delivery/visible-state.ts';
import { retractVerifiedVersion } from '../write/record-version.ts';
import { deleteAndConfirm, describeKept, findRetention, listKeysByVersion } from './delete-versions.ts';
import { findMissingProofsOfPath, summariseUnproven } from './missing-proofs.ts';

type Deletion = Pick<LeakedVersions, 'deleted' | 'kept' | 'needsRestart' | 'unproven'>;

interface PlannedPath {
  readonly path: VaultPath;
  readonly metadata: Dated;
  /** The keys to which the command gives new values. */
  readonly written?: readonly KeyName[];
}

type DeletionPlan = Pick<DeliveryState, 'leakedVersions' | 'openLeak'>;

/** Plans the deletion that a leak's report promised, if this command leaves no leaked value in use. */
export function planLeakedVersions(ports: AnswerPorts, paths: readonly PlannedPath[]): DeletionPlan {
  const leakedVersions = paths.flatMap(({ path, metadata, written }) => {
    if (!pathStateOf(metadata).awaitsDeletion()) return [];
    const newest = metadata.currentVersion + (written === undefined ? 0 : 1);
    const isLeftInPlace = keyStatesOf(setupOf(ports, path), metadata).some(
      ({ key, leaks }) => !written?.includes(key) && leaks.some(({ isReplaced }) => !isReplaced),
    );
    return pathStateOf(metadata).leakedVersions(newest).length === 0 || isLeftInPlace ? [] : { path, newest };
  });
  return { ...(leakedVersions.length > 0 && { leakedVersions }), ...findOpenLeak(ports, paths) };
}

function findOpenLeak(ports: AnswerPorts, paths: readonly PlannedPath[]): Pick<DeletionPlan, 'openLeak'> {
  const [leak] = paths
    .flatMap(({ path, metadata, written = [] }) =>
      findUnreplacedLeaks(setupOf(ports, path), metadata)
        .filter(({ key }) => !written.includes(key))
        .map((each) => ({
          ...each,
          isExternal: answersAt(ports, { target: path, path, metadata, tree: flatTree([each.key]) }, [
            each.key,
          ]).some(isIssuedElsewhere),
        })),
    )
    // Someone else's write may have replaced the value, and the to-do list says so.
    .filter(({ isUncertain }) => !isUncertain)
    .toSorted(byDateAndStep);
  return leak === undefined ? {} : { openLeak: { key: leak.key, needsRevoking: leak.next === 'revoke' } };
}

/** Plans `sync --delete-leaked`, with what the requester gives up. */
export async function planRequestedDeletion(
  context: PlanContext,
  paths: readonly PlannedPath[],
): Promise<DeletionPlan> {
  const leakedVersions: LeakedVersions[] = [];
  for (const { path, metadata } of paths) {
    const leaked = pathStateOf(metadata).leakedVersions();
    if (leaked.length === 0) continue;
    const keys = await listKeysByVersion(context, path);
    const unproven = summariseUnproven(await findMissingProofsOfPath(context, path, metadata, keys), leaked);
    leakedVersions.push({ path, newest: metadata.currentVersion, isRequested: true, unproven });
  }
  return leakedVersions.length === 0 ? {} : { leakedVersions };
}

/** Runs after the delivery was recorded as verified. Safe to repeat. What it can't delete stays on the to-do list. */
export async function finishLeaks(context: StepContext<TargetedDelivery>): Promise<void> {
  const leakedVersions: LeakedVersions[] = [];
  for (const planned of context.state.leakedVersions ?? []) {
    const result = await deleteIfVerified(context, planned).catch((error: unknown): Deletion => {
      if (!isRecoverable(error, context.call)) throw error;
      return { kept: `Couldn’t delete the leaked versions of ${planned.path}: ${error.problem}.` };
    });
    const deleted = result.deleted && [...(planned.deleted ?? []), ...result.deleted];
    leakedVersions.push(
      deleted
        ? { ...planned, kept: undefined, needsRestart: undefined, ...result, deleted }
        : { ...planned, ...result },
    );
  }
  if (leakedVersions.length > 0) context.update({ leakedVersions });
}

async function deleteIfVerified(
  context: StepContext<TargetedDelivery>,
  { path, newest, isRequested }: LeakedVersions,
): Promise<Deletion> {
  const { vault, call, state } = context;
  // Only then does every workload have the newest value of every key, and not just of those that the command wrote.
  if (pathStateOf(await vault.metadata(path, call)).delivered !== newest) return {};
  const planning = inspectionContextOf(context, state);
  const restarted = state.consumers.filter((each) => each.state === 'ready').map(formatWorkload);
  const retention = await recheckDelivery(context, () =>
    findRetention(planning, { path, written: newest, rotated: [], verified: state.readers, restarted }),
  );
  if (isBroken(context.state))
    await retractVerifiedVersion(context, { path, version: newest }, context.state);
  if (!isVerifiedEverywhere(context.state)) return {};
  // The report may have been withdrawn during the wait for the pods.
  const metadata = await vault.metadata(path, call);
  if (!isRequested && !pathStateOf(metadata).awaitsDeletion()) return {};
  const leaked = pathStateOf(metadata).leakedVersions(newest);
  const { missingProofs = [] } = retention;
  const deletable = leaked.filter(
    (version) =>
      retention.deletable.includes(version) ||
      (isRequested && missingProofs.some((each) => each.version === version)),
  );
  const kept = [
    ...retention.kept.filter(({ version }) => leaked.includes(version)),
    ...(await deleteAndConfirm(context, path, deletable)),
  ];
  const canSee = visibilityFor(state, { maySee: visibleNamespaces(context.permissions, context.actor) });
  return {
    deleted: deletable.filter((version) => kept.every((each) => each.version !== version)),
    unproven: summariseUnproven(
      missingProofs,
      versionsToOffer(context, { path, metadata }, leaked, isRequested),
    ),
    ...(isRequested && kept.some(({ reason }) => reason.code === 'not-restarted') && { needsRestart: true }),
    ...(kept.length > 0 && { kept: describeKept(`${vault.mount}/${path}`, kept, canSee) }),
  };
}

/** As on the to-do list, nobody is asked to delete versions while a leaked value still has to be revoked. */
function versionsToOffer(
  ports: WorkerPort,
  { path, metadata }: PlannedPath,
  leaked: readonly number[],
  isRequested: true | undefined,
): readonly number[] {
  const needsRevoking = findUnrevokedLeaks(setupOf(ports, path), metadata).some(
    ({ next }) => next === 'revoke',
  );
  return needsRevoking && !isRequested ? [] : leaked;
}
