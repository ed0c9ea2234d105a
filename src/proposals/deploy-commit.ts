/** Asks the deployer to apply the merge commit of a proposal. */

import type { Call } from '../core/call.ts';
import { isRecoverableOrFrozen } from '../core/interruption.ts';
import type { CommitId } from '../core/names.ts';
import { formatObjectName } from '../core/names.ts';
import { retryWhileUnavailable } from '../core/retry.ts';
import type { StepContext } from '../engine/operation.ts';
import type { ApplyOutcome } from '../ports/deployer.ts';
import type { StepProgress } from './proposal.ts';
import { ApplyState } from './proposal.ts';
import { requireGitHost } from './services.ts';

/** The operation's step: applies the commit, and saves the outcome for the card. Safe to repeat. */
export async function deployCommit(context: StepContext<ApplyState>): Promise<void> {
  const { commit, object, progress, applyMs } = context.state;
  if (progress.applied?.state === 'done') return;
  const report = (applied: StepProgress): Promise<void> =>
    context.save({ progress: { ...context.state.progress, applied } });
  const short = commit.slice(0, 7);
  await report({ state: 'working', words: `waiting for ${context.deployer.name} to apply ${short}` });
  try {
    const call = context.within(applyMs);
    await report(await applyCommit(context, { object, commit, mark: context.id }, call));
  } catch (error) {
    if (!isRecoverableOrFrozen(error, context.call)) throw error;
    await report({
      state: 'failed',
      words: `couldn’t ask ${context.deployer.name} to apply ${short}: ${error.wrong}`,
    });
  }
}

type DeployPorts = Pick<StepContext<never>, 'gitHost' | 'deployer' | 'clock'>;

interface MergedObject {
  readonly object: ApplyState['object'];
  readonly commit: CommitId;
  /** Identifies the request, so that a retry doesn't trigger the deployer again. */
  readonly mark: string;
}

/**
 * Asks the deployer to apply a commit of the base branch, and waits for it. If no unit covers the file, the step is
 * skipped, because something else may apply it. Safe to repeat.
 */
export async function applyCommit(
  ports: DeployPorts,
  { object, commit, mark }: MergedObject,
  call: Call,
): Promise<StepProgress> {
  const { deployer, clock } = ports;
  const host = requireGitHost(ports);
  const { url } = await retryWhileUnavailable(clock, call, () => host.info(call));
  const deployments = await retryWhileUnavailable(clock, call, () => deployer.deployments(call));
  const coverage = deployments.coverageOf({ url, branch: host.base, path: object.path });
  const [unit, why] = coverage.state === 'covered' ? [coverage.unit.id] : [object.builtBy, coverage.why];
  if (unit === undefined) return { state: 'skipped', words: `didn’t trigger ${deployer.name}: ${why}` };
  const isDescendant = (other: CommitId): Promise<boolean> =>
    retryWhileUnavailable(clock, call, () => host.isDescendant({ ancestor: commit, of: other }, call));
  const outcome = await deployer.apply({ unit, commit, isDescendant }, mark, call);
  return describeOutcome(outcome, deployer.name, formatObjectName(unit));
}

function describeOutcome(outcome: ApplyOutcome, deployer: string, unit: string): StepProgress {
  switch (outcome.state) {
    case 'applied':
      return { state: 'done', words: `${deployer} applied ${outcome.commit.slice(0, 7)} (${unit})` };
    case 'suspended':
      return { state: 'unsure', words: `${deployer} isn’t applying changes right now: ${outcome.what}` };
    case 'failed':
      return {
        state: 'failed',
        words: `${deployer} failed: ${outcome.what}: ${outcome.message}`.slice(0, 500),
      };
    case 'late':
      return { state: 'unsure', words: `${deployer} has not applied it yet: ${outcome.what}`.slice(0, 500) };
    case 'gone':
      return { state: 'failed', words: `${deployer} can't apply it: ${outcome.what}`.slice(0, 500) };
  }
}
