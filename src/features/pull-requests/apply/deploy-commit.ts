/** Asks Flux or Argo CD to apply the merge commit of a proposal. */

import { createHash } from 'node:crypto';
import type { Call } from '../../../core/async/call.ts';
import { fallBackTo, isRecoverableOrFrozen } from '../../../core/async/interruption.ts';
import { waitAtMost } from '../../../core/async/promises.ts';
import { retryWhileUnavailable } from '../../../core/async/retry.ts';
import { replyFor } from '../../../core/cards/card.ts';
import { storedCommand } from '../../../core/cards/message.ts';
import { shell } from '../../../core/cards/shell-command.ts';
import { type CommitId, formatObjectName } from '../../../core/names/names.ts';
import {
  type ApplyDelay,
  type ApplyOutcome,
  type CommitToApply,
  deployerOf,
  type ObjectChange,
  overdueDelay,
  overdueMs,
  type UnitName,
  unitObject,
} from '../../../core/ports/deployer.ts';
import type { StepContext } from '../../../engine/operation.ts';
import { storedText } from '../../../repository/notes.ts';
import {
  type ApplyContext,
  ApplyState,
  progressStep,
  type StepProgress,
  unverifiedStep,
} from '../../../workflows/proposals/proposal.ts';
import { requireGitHost } from '../../../workflows/proposals/services.ts';
import { delayNotice } from './cards.ts';
import { carriesChange, findChangeAt, type MergedChange } from './change-in-git.ts';
import { findDeployTarget } from './deploy-target.ts';
import { waitForArrival } from './live/wait.ts';
import { checkWithdrawn, saveWithdrawal, unlessWithdrawn, wasWithdrawn } from './withdrawal.ts';

/** How long the bot waits for a merged change to reach the cluster, if a person may have to resume, sync or apply it. */
const manualApplyTimeoutMs = 14 * 24 * 60 * 60_000;

/** The operation's step: applies the commit, and saves the outcome for the card. Safe to repeat. */
export async function deployCommit(context: ApplyContext): Promise<void> {
  const { commit, progress } = context.state;
  if (progress.applied?.state === 'done' || wasWithdrawn(progress)) return;
  try {
    const applied = await deploy(context);
    await (applied === 'withdrawn' ? saveWithdrawal(context) : saveApplied(context, applied));
  } catch (error) {
    if (!isRecoverableOrFrozen(error, context.call)) throw error;
    await saveApplied(context, {
      state: 'failed',
      text: `couldn’t ask ${context.deployer.name} to apply ${commit.slice(0, 7)}: ${error.problem}`,
    });
  }
}

function saveApplied(context: ApplyContext, step: StepProgress): Promise<void> {
  return context.save({
    baseBranch: context.gitHost?.base,
    progress: { ...context.state.progress, applied: { ...step, text: storedText(step.text) } },
  });
}

async function deploy(context: ApplyContext): Promise<StepProgress | 'withdrawn'> {
  const { commit, progress, applyMs } = context.state;
  const target = await findDeployTarget(context, context.state, context.within(applyMs));
  // Without a pull request, use the short timeout, because the requester's command is still waiting for the result.
  const longMs = progress.proposal === undefined ? applyMs : manualApplyTimeoutMs;
  if (target.unit === undefined) {
    return target.isAppliedElsewhere
      ? awaitObject(context, target.why, longMs)
      : { state: 'skipped', text: `didn’t trigger ${context.deployer.name}: ${target.why}` };
  }
  const { unit } = target;
  const isFlux = unit.kind === undefined;
  await saveApplied(context, {
    state: 'working',
    text: `waiting for ${deployerOf(unit)} to apply ${commit.slice(0, 7)}`,
  });
  const request = {
    ...target,
    merged: context.state,
    mark: context.id,
    waitsForResume: progress.proposal !== undefined,
    onDelay: (delay: ApplyDelay) => showDelay(context, delay),
  };
  const outcome = await unlessWithdrawn(context, context.within(longMs, 'deployer'), (call) =>
    applyCommit(context, request, call),
  );
  if (outcome === 'withdrawn') return outcome;
  if (outcome.state === 'applied')
    return (
      (await checkAppliedCommit(context, outcome.commit)) ??
      (await awaitLeftBehind(context, longMs)) ??
      describeOutcome(outcome, unit)
    );
  // The Application may be gone because of the change itself: an ApplicationSet deletes it when the last file in its
  // directory is removed. So check the object instead.
  if (outcome.state === 'gone' && !isFlux)
    return awaitObject(context, `${outcome.what} no longer exists`, longMs);
  return describeOutcome(outcome, unit);
}

/**
 * Returns undefined if the commit that the deployer applied counts as having the change. A revert also follows the
 * merge commit, so the deployer reports it like any later commit.
 */
async function checkAppliedCommit(
  context: ApplyContext,
  commit: CommitId,
): Promise<StepProgress | 'withdrawn' | undefined> {
  const { object, progress } = context.state;
  const call = context.within(context.state.applyMs);
  const presence = await retryWhileUnavailable(context.clock, call, () =>
    findChangeAt(requireGitHost(context), context.state, commit, call),
  );
  const where = { file: object.path, commit: commit.slice(0, 7) };
  if (presence === 'reverted')
    return (await checkWithdrawn(context, call))
      ? 'withdrawn'
      : unverifiedStep('failed', { code: 'applied-without-change', ...where });
  // The next step looks for any other change in the cluster, but it can't look into a Secret.
  return presence !== 'present' && progress.change === 'edit'
    ? unverifiedStep('unverifiable', { code: 'edited-again', ...where })
    : undefined;
}

/** How long a deleted Kustomization or Application may take to delete its objects. */
const cascadeTimeoutMs = 60_000;

/** If the commit removes a unit, asks a person to delete an object that outlasts it. Undefined once the object is gone. */
async function awaitLeftBehind(
  context: ApplyContext,
  timeoutMs: number,
): Promise<StepProgress | 'withdrawn' | undefined> {
  const { object, progress } = context.state;
  const { kind, builtBy, declaration } = object;
  if (progress.change !== 'remove' || declaration === undefined || builtBy === undefined) return undefined;
  const arrival = unlessWithdrawn(context, context.within(timeoutMs, 'cascade'), (call) =>
    waitForArrival(context, call),
  );
  const what = `${deployerOf(builtBy)} has not deleted ${kind} ${formatObjectName(object)}, which is no longer in Git`;
  if ((await waitAtMost(context.clock, cascadeTimeoutMs, arrival)) === undefined) {
    const commands = await deleteCommands(context, builtBy);
    await showDelay(context, {
      what: `${what}. To delete it, run ${commands.join(' and ')}`,
      needsPerson: true,
    });
  }
  const result = await arrival;
  if (result === 'late') return progressStep('unverifiable', what);
  return result === 'withdrawn' ? result : undefined;
}

/** A unit that hasn't been pruned would keep failing, and might apply the object again. */
async function deleteCommands(
  { state, deployer, clock, call }: ApplyContext,
  unit: UnitName,
): Promise<readonly string[]> {
  const deployments = await retryWhileUnavailable(clock, call, () => deployer.deployments(call));
  return [...(deployments.hasUnit(unit) ? [unitObject(unit)] : []), state.object].map(
    ({ kind, namespace, name }) =>
      storedCommand(shell`kubectl delete ${kind.toLowerCase()} -n ${namespace} ${name} --ignore-not-found`),
  );
}

/**
 * Waits for a change to appear in the cluster when no known Flux Kustomization or Argo CD Application applies it. A
 * person or a pipeline may still do so.
 */
async function awaitObject(
  context: ApplyContext,
  why: string,
  timeoutMs: number,
): Promise<StepProgress | 'withdrawn'> {
  const { commit, object } = context.state;
  const short = commit.slice(0, 7);
  await releasePath(context);
  const text = describeManualApply(why, object, commit);
  await saveApplied(context, { state: 'waiting', text });
  const waitFor = (ms: number, name: string) =>
    unlessWithdrawn(context, context.within(ms, name), (call) => waitForArrival(context, call));
  let arrival = await waitFor(Math.min(timeoutMs, overdueMs), 'object');
  if (arrival === 'late' && timeoutMs > overdueMs) {
    await showDelay(context, overdueDelay(text));
    arrival = await waitFor(timeoutMs - overdueMs, 'overdue object');
  }
  if (arrival === 'withdrawn') return arrival;
  if (arrival === 'seen') return { state: 'done', text: `the change from ${short} has reached the cluster` };
  return arrival === 'invisible'
    ? { state: 'skipped', text: `can’t confirm that commit ${short} was applied, because ${why}` }
    : { state: 'unverifiable', text: `stopped waiting for ${short} to be applied: ${why}` };
}

export function describeManualApply(why: string, { path }: ApplyState['object'], commit: CommitId): string {
  return `${why}. If no other tool deploys ${path}, you need to apply commit ${commit.slice(0, 7)} yourself`;
}

/**
 * Shows on the card why the change hasn't been applied yet. If a person has to act, it also notifies the requester,
 * once for each reason. An overdue wait counts as one reason, whatever the deployer is waiting for.
 */
async function showDelay(context: ApplyContext, { what, needsPerson, isOverdue }: ApplyDelay): Promise<void> {
  await releasePath(context);
  await saveApplied(context, { state: needsPerson ? 'waiting' : 'working', text: what });
  const { progress } = context.state;
  if (!needsPerson || progress.proposal === undefined) return;
  const name = `delay ${createHash('sha256').update(what).digest('hex').slice(0, 8)}`;
  await context.reply(replyFor(context.actor, delayNotice(progress)), isOverdue ? 'is overdue' : name);
}

/** The values are written by now, and a wait of days mustn't block a rotation of the path, as after a leak. */
async function releasePath(context: ApplyContext): Promise<void> {
  await retryWhileUnavailable(context.clock, context.call, () => context.lock([]), {
    timeoutMs: 30_000,
  }).catch(fallBackTo(undefined, context.call));
}

interface ApplyRequest extends Pick<CommitToApply, 'unit' | 'onDelay' | 'waitsForResume'> {
  readonly merged: MergedChange;
  readonly change: ObjectChange;
  readonly parent?: Pick<CommitToApply, 'unit' | 'change'>;
  readonly ofDatabase?: Pick<CommitToApply, 'unit' | 'change'>;
  /** Identifies the request, so that a retry doesn't trigger the deployer again. */
  readonly mark: string;
}

/** Asks the deployer to apply a commit of the base branch, and waits for it. Safe to repeat. */
export async function applyCommit(
  ports: Pick<StepContext<never>, 'gitHost' | 'deployer' | 'clock'>,
  { mark, merged, parent, ofDatabase, ...request }: ApplyRequest,
  call: Call,
): Promise<ApplyOutcome> {
  const { deployer, clock } = ports;
  const host = requireGitHost(ports);
  const isDescendant = (other: CommitId): Promise<boolean> =>
    retryWhileUnavailable(clock, call, () => carriesChange(host, merged, other, call));
  const readFile: CommitToApply['readFile'] = (path, at) => host.readFile(path, at, call);
  const own = { ...request, commit: merged.commit, isDescendant, readFile };
  const first = parent && (await deployer.apply({ ...own, ...parent }, mark, call));
  const isCreated = first === undefined || first.state === 'applied' || first.state === 'unconfirmed';
  if (!isCreated) return first;
  const outcome = await deployer.apply(own, mark, call);
  if (ofDatabase === undefined || outcome.state !== 'applied') return outcome;
  const last = await deployer.apply({ ...own, ...ofDatabase }, mark, call);
  return last.state === 'applied' ? outcome : last;
}

function describeOutcome(outcome: ApplyOutcome, unit: UnitName): StepProgress {
  const deployer = deployerOf(unit);
  switch (outcome.state) {
    case 'applied':
      return {
        state: 'done',
        text: `${deployer} applied ${outcome.commit.slice(0, 7)} (${formatObjectName(outcome.by ?? unit)})`,
      };
    case 'unconfirmed':
      return { state: 'unverifiable', text: outcome.what };
    case 'suspended':
      return {
        state: 'unverifiable',
        text: `${deployer} isn’t applying changes right now: ${outcome.what} is suspended`,
      };
    case 'failed':
      return { state: 'failed', text: `${deployer} couldn’t apply ${outcome.what}: ${outcome.message}` };
    case 'late':
      return { state: 'unverifiable', text: `${deployer} has not applied it yet: ${outcome.what}` };
    case 'gone':
      return { state: 'failed', text: `${deployer} can't apply it: ${outcome.what}` };
  }
}
