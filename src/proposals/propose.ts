import type { Call } from '../core/call.ts';
import { retryWhileUnavailable } from '../core/call.ts';
import type { Answer, Card } from '../core/card.ts';
import { errorLines } from '../core/card.ts';
import { ChatelaineError, describeUnknown } from '../core/errors.ts';
import { isRecoverableOrFrozen } from '../core/interruption.ts';
import { RepoPath } from '../core/names.ts';
import { dayMs } from '../core/time.ts';
import type { Operation, OperationStatus, Operations, StepContext } from '../engine/operation.ts';
import { defineOperation, maxTakeOvers, takenOverTooOften } from '../engine/operation.ts';
import { parseStored } from '../engine/unknown-fields.ts';
import type { GitHost } from '../ports/git-host.ts';
import type { ApprovedProperties } from '../secrets/set.ts';
import { userProvidedNames } from '../secrets/sources.ts';
import type { AnsweredRequest, ValueHandler, ValueRequests, ValueSubject } from '../secrets/value-request.ts';
import {
  outcomeOfCard,
  refusedOutcome,
  valueLinkCard,
  writingId,
  writtenOutcome,
} from '../secrets/value-request.ts';
import { firstApproval } from './approval.ts';
import { findApprovers, findReviewers } from './approvers.ts';
import { approverLines, describeProposed, proposalCard } from './cards.ts';
import { editCard } from './edit-cards.ts';
import type { PublicText } from './leak-check.ts';
import { assertNotPublished } from './leak-check.ts';
import type { PlanningContext } from './plan-new.ts';
import { NewSecretRequest, planNewSecret, previewNewSecret } from './plan-new.ts';
import type { ProposalContext, ProposalRecord, ProposalServices } from './proposal.ts';
import {
  checkProposer,
  ProposeState,
  proposalSubject,
  requireGitHost,
  requireProposalServices,
  touchedByProposal,
} from './proposal.ts';
import { assertNotProposed } from './repository.ts';
import { waitingCard } from './waiting-cards.ts';

type ProposeRequest = Pick<ProposalContext, 'operations' | 'actor' | 'requestId' | 'replyTo' | 'gitops'>;

/** Starts a planned proposal. Returns its last card, or undefined if another replica handles the same request. */
export function startProposal(
  request: ProposeRequest,
  planned: ProposeState,
  id: string = request.requestId,
): Promise<Card | undefined> {
  const { operations, actor, requestId, replyTo } = request;
  const approvers = findApprovers(requireProposalServices(request.gitops), actor);
  const state = { ...planned, progress: { ...planned.progress, approvers } };
  const locks = [{ key: `git/${state.object.path}`, what: `proposing ${state.progress.target}` }];
  return operations.start({ id, kind: 'propose', state, actor, requestId, replyTo, locks });
}

/**
 * Opens a pull request, and ends when that waits on the Git host. Nothing is written to Vault before it was approved and
 * merged, so there is nothing to take back if it is closed.
 */
export function proposeOperation(gitops: ProposalServices | undefined): Operation {
  return defineOperation({
    kind: 'propose',
    state: ProposeState,
    card: proposeCard,
    touches: touchedByProposal,
    check: checkProposer,
    lastingCard,
    steps: [
      { name: 'commit', run: undoOnFailure((context) => push(context, requireProposalServices(gitops))) },
      { name: 'open', run: undoOnFailure((context) => open(context, requireProposalServices(gitops))) },
      {
        name: 'hand-on',
        run: undoOnFailure((context) => handOver(context, requireProposalServices(gitops))),
      },
    ],
  });
}

export function proposeCard(state: ProposeState, status: OperationStatus): Card {
  const { progress } = state;
  if (status.phase === 'working') {
    return proposalCard(progress, {
      state: 'working',
      title: `${describeProposed(progress)}: opening a pull request`,
      // Nobody has anything to approve before a person has changed the file.
      lines: state.edit === undefined ? approverLines(progress) : [],
    });
  }
  if (status.fault !== undefined) return stoppedCard(state, status.fault);
  const expiry = state.expires === undefined ? {} : { expires: state.expires };
  return state.edit === undefined ? waitingCard(progress, expiry) : editCard(state, expiry);
}

function lastingCard(state: ProposeState): Card {
  const { progress } = state;
  // The person still needs its commands.
  if (progress.proposal === undefined) return editCard(state, { expires: state.expires });
  const { number, url } = progress.proposal;
  return {
    state: 'info',
    title: `${describeProposed(progress)}: pull request #${number} was opened`,
    lines: ['The pull request shows where it stands. How it ends is posted in this thread.'],
    links: [{ label: `Open pull request #${number}`, url }],
  };
}

function stoppedCard({ progress }: ProposeState, fault: NonNullable<OperationStatus['fault']>): Card {
  return proposalCard(progress, {
    state: 'failure',
    title: `${describeProposed(progress)}: not proposed`,
    lines: errorLines(fault),
  });
}

/**
 * A proposal that fails leaves nothing half done: its branch is deleted before the failure is reported. The reason is saved
 * first, so that a replica that takes over undoes the rest, and never proposes it again.
 */
function undoOnFailure(step: (context: StepContext<ProposeState>) => Promise<void>) {
  return async (context: StepContext<ProposeState>): Promise<void> => {
    try {
      if (context.state.failed === undefined) await unlessTakenOverTooOften(context, step);
    } catch (error) {
      if (!isRecoverableOrFrozen(error, context.call)) throw error;
      const { code, doing, wrong, state, next } = error;
      await context.save({ failed: { code, doing, wrong, state, next } });
    }
    const { failed } = context.state;
    if (failed === undefined) return;
    throw new ChatelaineError({ ...failed, state: statesAfterUndo[await undo(context)] });
  };
}

/** Gives up before the engine would, so that there are tries left to delete its branch. An open pull request is kept. */
function unlessTakenOverTooOften(
  context: StepContext<ProposeState>,
  step: (context: StepContext<ProposeState>) => Promise<void>,
): Promise<void> {
  const most = maxTakeOvers / 2;
  if (context.takenOver <= most || context.state.progress.proposal !== undefined) return step(context);
  throw new ChatelaineError(takenOverTooOften(most));
}

const statesAfterUndo = {
  merged:
    'It was merged meanwhile, and nothing is in Vault for it. Ask for the same again: its value is written then.',
  undone: 'Nothing of it is in Git or in Vault.',
  unsure:
    'Nothing is in Vault. Its branch or pull request may still be on the Git host: close what is left there.',
};

const undoTimeoutMs = 30_000;

async function undo(context: StepContext<ProposeState>): Promise<keyof typeof statesAfterUndo> {
  const host = requireGitHost(context);
  const { branch, edit } = context.state;
  // A person's own branch is theirs.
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
    return 'unsure';
  }
}

/** How long an unavailable Git host may hold up a proposal. */
const gitHostTimeoutMs = 90_000;

async function push(context: StepContext<ProposeState>, { proposals }: ProposalServices): Promise<void> {
  const host = requireGitHost(context);
  const { branch, base, files, text, edit, commit: pushed, progress } = context.state;
  // It may have been merged since, and its branch deleted: don't push it again.
  if (pushed !== undefined || edit !== undefined || text === undefined) return;
  const call = context.within(gitHostTimeoutMs);
  // Two people may have asked for the same at once: only now does the lock keep others from proposing it.
  await retryWhileUnavailable(context.clock, call, () =>
    assertNotProposed({ ...context, call }, proposals, progress.target, context.id),
  );
  const change = {
    branch,
    parent: base,
    message: text.message,
    files: files.map((file) => ({ ...file, path: RepoPath.parse(file.path) })),
  };
  const { commit } = await retryWhileUnavailable(context.clock, call, () => host.commit(change, call));
  await context.save({ commit });
}

async function open(context: StepContext<ProposeState>, gitops: ProposalServices): Promise<void> {
  const host = requireGitHost(context);
  const { branch, text, edit } = context.state;
  // The person who changes the file opens the pull request.
  if (edit !== undefined || text === undefined) return;
  const call = context.within(gitHostTimeoutMs);
  // Opened as ready for review: the check for leaks came before anything was sent.
  const reviewers = findReviewers(gitops, context.state.progress);
  const request = { branch, title: text.title, body: text.body, labels: gitops.labels, reviewers };
  // Looking for ended ones takes Gitea longer with every pull request that there ever was.
  let mayExist = context.takenOver > 0;
  const { number, url } = await retryWhileUnavailable(context.clock, call, async () => {
    // An earlier try may have opened it, and somebody closed or merged it. The watch handles that.
    const [existing] = mayExist ? await host.findProposals(branch, call) : [];
    mayExist = true;
    return existing === undefined || existing.state === 'open' ? host.openProposal(request, call) : existing;
  });
  await context.save({
    progress: {
      ...context.state.progress,
      proposal: { number, url },
      approval: firstApproval(gitops),
    },
  });
}

/** How long the API server may take to store the Lease in which a proposal waits. */
const leaseTimeoutMs = 60_000;

/** From here on the proposal waits in a Lease of its own, and the leading replica follows it. Safe to repeat. */
async function handOver(
  context: StepContext<ProposeState>,
  { proposals, expiryDays }: ProposalServices,
): Promise<void> {
  const { progress, object, path, branch, commit, files, sources, edit } = context.state;
  const now = context.clock.now();
  const expiresAt = new Date(now + expiryDays * dayMs).toISOString();
  const { id, actor, requestId, replyTo } = context;
  const messageRef = await context.messageRef();
  const record = {
    id,
    requestId,
    actor: { ...actor },
    replyTo: { ...replyTo },
    branch,
    commit,
    files: files.map((file) => RepoPath.parse(file.path)),
    object,
    progress,
    openedAt: new Date(now).toISOString(),
    expiresAt,
    ...(messageRef === undefined ? {} : { messageRef: { ...messageRef } }),
    path,
    // Those of a bootstrap secret are in the file already.
    sources: path === undefined ? [] : sources,
    edit,
  };
  const call = context.within(leaseTimeoutMs);
  await retryWhileUnavailable(context.clock, call, () => proposals.keep(record, call));
  context.show({ expires: expiresAt });
}

/**
 * Asks for the values of a bootstrap secret by a one-time page: they are encrypted in the pull request itself. Nothing is
 * begun before they were entered, so a link that is never used leaves nothing.
 */
export async function askForValues(
  context: ProposalContext & { readonly valueRequests?: ValueRequests },
  request: NewSecretRequest,
): Promise<Answer> {
  const { actor, replyTo, requestId, call, valueRequests } = context;
  if (valueRequests === undefined) throw noPage();
  const { kind, target, category, file, notes, ...progress } = await previewNewSecret(context, request);
  const subject: ValueSubject = {
    what: proposalSubject({ target, ...progress }),
    where: file,
    into: 'git',
    fields: [
      { label: 'Makes', value: `${kind} ${target} (${category})` },
      { label: 'In Git', value: file },
      ...(request.reason === undefined ? [] : [{ label: 'Reason', value: request.reason }]),
    ],
    warnings: [...notes],
  };
  const fields = userProvidedNames(request.sources);
  const asked = { kind: 'new', subject, fields, actor, replyTo, requestId, state: request };
  const card = valueLinkCard(subject, await valueRequests.ask(asked, call));
  const otherwise = 'If nothing comes until then, nothing is proposed, and nothing is left.';
  return { card: { ...card, lines: [...(card.lines ?? []), otherwise] } };
}

function noPage(): ChatelaineError {
  return new ChatelaineError({
    code: 'bad-argument',
    doing: 'asking for the value of a new secret',
    wrong: 'a value for a file in Git can only be entered on a one-time page, and none is configured',
    state: 'Nothing changed.',
    next: 'Set `web.page` in the configuration.',
  });
}

export interface TakeNewOptions extends Omit<PlanningContext, 'actor' | 'call' | 'requestId'> {
  readonly operations: Operations;
}

/**
 * Handles the values that a person entered for a bootstrap secret: plans again, on the repository as it is now, encrypts
 * them before anything else, and starts the proposal. Checks the right again.
 */
export function takeNewValues(options: TakeNewOptions): ValueHandler {
  const { operations, gitops } = options;
  return async ({ request, values }, call) => {
    const { actor, requestId, replyTo } = request;
    const asked = parseStored(NewSecretRequest, request.state);
    const state = await planNewSecret({ ...options, actor, call, requestId }, asked, values);
    const { progress } = state;
    const answered: AnsweredRequest = {
      subject: proposalSubject(progress),
      target: progress.target,
      request,
    };
    return startProposal({ operations, actor, requestId, replyTo, gitops }, state, writingId(request)).then(
      (card) => outcomeOf(card, answered),
      refusedOutcome,
    );
  };
}

/** The encrypted text is in Git or it isn't: there is no write in between. */
function outcomeOf(card: Card | undefined, answered: AnsweredRequest): ReturnType<typeof outcomeOfCard> {
  if (card?.state !== 'waiting') return outcomeOfCard(card, answered);
  return writtenOutcome(`${answered.subject} is proposed, encrypted for the cluster`, answered);
}

/**
 * Secrets that were approved and merged, and still wait for values that only a person has. Throws what Leases throw: without
 * an answer a value that was published before would be taken.
 */
export async function approvedValues(
  { gitops, gitHost }: { readonly gitops?: Pick<ProposalServices, 'proposals'>; readonly gitHost?: GitHost },
  call: Call,
): Promise<readonly ApprovedProperties[]> {
  const all = (await gitops?.proposals.list(call)) ?? [];
  return all.flatMap(({ record }) => {
    const { merged, path, sources, progress } = record;
    if (merged === undefined || path === undefined || gitHost === undefined) return [];
    return {
      target: progress.target,
      path,
      names: userProvidedNames(sources),
      assertNotPublished: async (values, entering) =>
        assertNotPublished(values, progress, await readPublicTexts(gitHost, record, entering)),
    };
  });
}

/** What everybody can read who may read the repository. */
async function readPublicTexts(
  gitHost: GitHost,
  { merged, files = [], progress }: ProposalRecord,
  call: Call,
): Promise<readonly PublicText[]> {
  const { proposal, reason = '' } = progress;
  const texts: PublicText[] = [{ name: 'reason', text: reason }];
  if (proposal !== undefined) {
    const { title, body } = await gitHost.proposal(proposal.number, call);
    texts.push({ name: 'pull request', text: `${title}\n${body}` });
  }
  if (merged === undefined) return texts;
  for (const path of files)
    texts.push({ name: `file ${path}`, text: (await gitHost.readFile(path, merged, call)) ?? '' });
  return texts;
}
