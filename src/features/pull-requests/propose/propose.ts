/** The operation that opens a proposal's pull request. */

import type { DeliveringOperation } from '../../../changes/delivery/deliveries.ts';
import type { Call } from '../../../core/async/call.ts';
import { isRecoverableOrFrozen } from '../../../core/async/interruption.ts';
import { retryWhileUnavailable } from '../../../core/async/retry.ts';
import type { Card } from '../../../core/cards/card.ts';
import { ChatelaineError, describeUnknown } from '../../../core/errors.ts';
import { readSopsFile } from '../../../core/formats/sops/summary.ts';
import { RepoPath } from '../../../core/names/git.ts';
import { viewField } from '../../../core/ports/fleet.ts';
import { dayMs } from '../../../core/time.ts';
import {
  defineOperation,
  maxTakeOvers,
  type OperationType,
  type StepContext,
  takenOverTooOften,
} from '../../../engine/operation.ts';
import { type StartContext, start } from '../../../engine/start.ts';
import { toStoredError } from '../../../engine/stored-error.ts';
import { assertNotLeaked, readLeakedAgeKeys } from '../../../workflows/bootstrap/age-key.ts';
import { encryptsValues, ProposeState } from '../../../workflows/proposals/proposal.ts';
import {
  changeOfProposal,
  checkProposer,
  secretsChangedBy,
  touchedByProposal,
} from '../../../workflows/proposals/scope.ts';
import {
  type ProposalServices,
  requireGitHost,
  requireProposalServices,
  servicesInView,
} from '../../../workflows/proposals/services.ts';
import { approvalsNeeded, firstApproval } from '../approval.ts';
import { findApprovers, findReviewers } from '../approvers.ts';
import { fileCautionSteps } from '../encrypted/cautions.ts';
import { recipientsIn } from '../encrypted/compare.ts';
import { assertNotProposed } from '../plan/repository.ts';
import { assertNotReserved } from '../plan/reserved-paths.ts';
import { type SharingContext, withSharingClusters } from '../plan/shared-files.ts';
import { withSignatureWarning } from '../plan/signed-commits.ts';
import { stepsOfProposal } from '../plan-steps.ts';
import { lastingCard, proposeCard } from './cards.ts';

export const proposeType: OperationType<typeof ProposeState> = {
  kind: 'propose',
  state: ProposeState,
  facts: ({ progress: { proposal } }) =>
    proposal === undefined ? {} : { pullRequest: { number: proposal.number, url: proposal.url } },
};

/**
 * Runs the operation that opens the pull request. Returns its final card, or undefined if another bot pod is handling
 * the same request.
 */
export async function startProposal(
  request: StartContext & SharingContext,
  plan: ProposeState,
  id: string = request.requestId,
): Promise<Card | undefined> {
  const { actor } = request;
  const planned = await withSignatureWarning(request, await withSharingClusters(request, plan));
  const approvers = findApprovers(requireProposalServices(request.gitops), actor);
  const count = approvalsNeeded(actor) === 2 && ({ needsTwo: true } as const);
  const state = { ...planned, progress: { ...planned.progress, approvers, ...count } };
  const { target, change, where } = state.progress;
  const keys = [
    `git/${state.object.path}`,
    ...(change === 'new' && where !== undefined ? [`new/${where}`] : []),
  ];
  const locks = keys.map((key) => ({ key, what: `proposing ${target}` }));
  return start({ ...request, operationId: id }, proposeType, state, locks);
}

/**
 * The operation that pushes a branch, opens its pull request, and stores the proposal for `ProposalWatch` to follow.
 * It writes nothing to Vault, so closing the pull request needs no rollback.
 */
export function proposeOperation(gitops: ProposalServices | undefined): DeliveringOperation {
  return defineOperation({
    ...proposeType,
    card: proposeCard,
    deliveries: () => [],
    planSteps: (state, viewer) => [...stepsOfProposal(state, viewer), ...fileCautionSteps(state, viewer)],
    ignoresLostData: true,
    change: (state) => ({ ...changeOfProposal('pull-request', state), merged: secretsChangedBy(state) }),
    touches: touchedByProposal,
    check: checkProposer,
    lastingCard,
    steps: [
      { name: 'commit', run: undoOnFailure(push, gitops) },
      { name: 'open', run: undoOnFailure(openPullRequest, gitops) },
      { name: 'hand-on', run: undoOnFailure(handOver, gitops) },
    ],
  });
}

/**
 * Deletes a failed proposal's branch before reporting the failure. The error is saved first, so that a bot pod that
 * takes over finishes the cleanup instead of proposing again.
 */
function undoOnFailure(
  step: (context: StepContext<ProposeState>, gitops: ProposalServices) => Promise<void>,
  gitops: ProposalServices | undefined,
) {
  return async (context: StepContext<ProposeState>): Promise<void> => {
    try {
      if (context.state.failed === undefined) {
        assertFewTakeOvers(context);
        await step(context, requireProposalServices(gitops));
      }
    } catch (error) {
      if (!isRecoverableOrFrozen(error, context.call)) throw error;
      await context.save({ failed: toStoredError(error) });
    }
    const { failed } = context.state;
    if (failed === undefined) return;
    throw new ChatelaineError({ ...failed, state: statesAfterUndo[await undo(context)] });
  };
}

/**
 * Throws if other pods have taken over the operation too often. The limit is half of `maxTakeOvers`,
 * at which the engine abandons an operation, so that some attempts are left for deleting the branch. It doesn't apply
 * once the pull request is open.
 */
function assertFewTakeOvers({ takenOver, state }: StepContext<ProposeState>): void {
  const limit = maxTakeOvers / 2;
  if (takenOver <= limit || state.progress.proposal !== undefined) return;
  throw new ChatelaineError(takenOverTooOften(limit));
}

const statesAfterUndo = {
  merged:
    'The pull request was merged in the meantime, but nothing was written to Vault. Run the same command again to write the value.',
  undone: 'Nothing was changed in Git or Vault.',
  unverifiable:
    'Nothing was written to Vault. If the branch or pull request still exists on the Git host, delete or close it.',
};

const undoTimeoutMs = 30_000;

async function undo(context: StepContext<ProposeState>): Promise<keyof typeof statesAfterUndo> {
  const host = requireGitHost(context);
  const { branch, edit } = context.state;
  // The bot never deletes a person's branch.
  if (edit !== undefined) return 'undone';
  const call = context.within(undoTimeoutMs);
  try {
    return await retryWhileUnavailable(
      context.clock,
      call,
      async () => {
        for (const { number } of await host.findProposals(branch, call)) {
          if ((await host.closeProposal(number, call)).state === 'merged') return 'merged';
        }
        await host.deleteBranch(branch, call);
        return 'undone';
      },
      { timeoutMs: undoTimeoutMs },
    );
  } catch (error) {
    // A freeze also blocks the cleanup. The requester is then told that the branch may be left.
    if (!isRecoverableOrFrozen(error, context.call)) throw error;
    context.log.warn(
      { operation: context.id, reason: describeUnknown(error) },
      'could not delete the branch',
    );
    return 'unverifiable';
  }
}

/** How long an unavailable Git host may hold up a proposal. */
const gitHostTimeoutMs = 90_000;

async function push(context: StepContext<ProposeState>, gitops: ProposalServices): Promise<void> {
  const host = requireGitHost(context);
  const { branch, base, files, text, edit, commit: pushed, progress, object, path } = context.state;
  // Never push twice: the branch may have been merged and deleted since.
  if (pushed !== undefined || edit !== undefined || text === undefined) return;
  const call = context.within(gitHostTimeoutMs);
  // Check again under the lock, because two people may have requested the same secret or path at once.
  await retryWhileUnavailable(context.clock, call, async () => {
    await assertNotProposed({ ...context, call }, gitops, progress.target, {
      ownId: context.id,
      file: progress.change === 'edit' ? object.path : undefined,
    });
    await assertStillSafe(context, call);
    if (progress.change !== 'new' || path === undefined) return;
    const inView = requireProposalServices(servicesInView(gitops, context.view));
    await assertNotReserved(inView, { target: object, path }, call);
  });
  const change = {
    branch,
    parent: base,
    message: text.message,
    files: files.map((file) => ({ ...file, path: RepoPath.parse(file.path) })),
  };
  const { commit } = await retryWhileUnavailable(context.clock, call, () => host.commit(change, call));
  await context.save({ commit });
}

/** An age key may have been reported since the plan, for example while the Git host was down. */
async function assertStillSafe({ state, records }: StepContext<ProposeState>, call: Call): Promise<void> {
  const { progress, files, object } = state;
  const file = files.find(({ path }) => path === object.path);
  if (!encryptsValues(progress) || file === undefined || !('text' in file)) return;
  assertNotLeaked(await readLeakedAgeKeys(records, call), file.path, recipientsIn(readSopsFile(file.text)));
}

async function openPullRequest(context: StepContext<ProposeState>, gitops: ProposalServices): Promise<void> {
  const host = requireGitHost(context);
  const { branch, text, edit } = context.state;
  // The person who changes the file opens the pull request.
  if (edit !== undefined || text === undefined) return;
  const call = context.within(gitHostTimeoutMs);
  // The pull request doesn't need to start as a draft, because the leak check ran before anything was sent.
  const reviewers = findReviewers(gitops, context.state.progress);
  const request = { branch, title: text.title, body: text.body, labels: gitops.labels, reviewers };
  // Look for an existing pull request only on a retry. On Gitea, searching closed pull requests gets slower as the
  // repository's history grows.
  let mayExist = context.isResumed;
  const { number, url } = await retryWhileUnavailable(context.clock, call, async () => {
    // An earlier attempt may have opened a pull request that is now closed or merged. ProposalWatch handles that.
    const [existing] = mayExist ? await host.findProposals(branch, call) : [];
    mayExist = true;
    return existing === undefined || existing.state === 'open' ? host.openProposal(request, call) : existing;
  });
  await context.save({
    progress: {
      ...context.state.progress,
      proposal: { number, url },
      approval: firstApproval(gitops, context.actor),
    },
  });
}

/** The timeout for storing the proposal's Lease. */
const leaseTimeoutMs = 60_000;

/** Stores the proposal in its own Lease, where the leader's ProposalWatch finds it. Safe to repeat. */
async function handOver(
  context: StepContext<ProposeState>,
  { proposals, expiryDays }: ProposalServices,
): Promise<void> {
  const { progress, object, path, branch, commit, files, sources, edit, encrypted } = context.state;
  const now = context.clock.now();
  const expiresAt = new Date(now + expiryDays * dayMs).toISOString();
  const { id, actor, requestId, replyTo, answers, requestNotes = [] } = context;
  const messageRef = await context.messageRef();
  const record = {
    id,
    requestId,
    actor: { ...actor },
    replyTo: { ...replyTo },
    ...viewField(context),
    branch,
    commit,
    files: files.map((file) => RepoPath.parse(file.path)),
    object,
    progress,
    openedAt: new Date(now).toISOString(),
    expiresAt,
    ...(messageRef === undefined ? {} : { messageRef: { ...messageRef } }),
    path,
    // A bootstrap secret's values are already in its encrypted file.
    sources: path === undefined ? [] : sources,
    edit,
    encrypted,
    ...(answers.length > 0 && { answers }),
    ...(requestNotes.length > 0 && { requestNotes: [...requestNotes] }),
  };
  const call = context.within(leaseTimeoutMs);
  await retryWhileUnavailable(context.clock, call, () => proposals.keep(record, call));
  context.update({ expires: expiresAt });
}
