import { LRUCache } from 'lru-cache';
import type { Call, Clock } from '../core/call.ts';
import { ChatelaineError, isKnownError } from '../core/errors.ts';
import type { CommitId, PropertyName } from '../core/names.ts';
import { RepoPath } from '../core/names.ts';
import type { GitHost, Proposal } from '../ports/git-host.ts';
import { approvalContext } from '../ports/git-host.ts';
import { showApproval } from './approval.ts';
import { editCard, notPushedCard, waitingCard } from './card.ts';
import type { PlannedObject, RepositorySnapshot } from './manifests/manifests.ts';
import { ProposalMessages } from './messages.ts';
import { stateForChange } from './plan-addition.ts';
import { parseTarget } from './plan-new.ts';
import type {
  ProposalContext,
  ProposalRecord,
  ProposalServices,
  ProposeState,
  StoredProposal,
} from './proposal.ts';
import { requireGitHost, requireProposalServices } from './proposal.ts';
import { readBase } from './repository.ts';

export interface EditRequest {
  /** `flux-system/github` */
  readonly target: string;
  /** What to add or change. */
  readonly properties: readonly PropertyName[];
  readonly reason?: string | undefined;
}

/**
 * Plans a change of an encrypted file by the person who asks for it: SOPS computes a checksum over every value, so only
 * someone who can decrypt them all can change the file. Returns undefined if the repository has no such file. Changes
 * nothing.
 */
export async function planEdit(
  context: ProposalContext,
  { target: name, properties, reason }: EditRequest,
): Promise<ProposeState | undefined> {
  const gitops = requireProposalServices(context.gitops);
  const host = requireGitHost(context);
  const target = parseTarget(name);
  context.permissions.require(context.actor, 'propose', { namespace: target.namespace });
  const { commit, snapshot } = await readBase(context, gitops, target);
  const object = await gitops.manifests.find(snapshot, { kind: 'Secret', target });
  if (object === undefined) return undefined;
  await assertEncrypted(gitops, snapshot, object);
  const { sharedWith } = object;
  const notes = sharedWith === undefined ? [] : [`${object.path}: ${sharedWith}, and each changes.`];
  const plan = { files: [{ path: object.path, text: '' }], notes, object };
  const facts = {
    change: 'edit' as const,
    target,
    category: 'bootstrap' as const,
    plan,
    properties: properties.map((property) => ({ property })),
    reason,
  };
  const state = stateForChange(context, { facts, commit, progress: {} });
  const { url } = await host.info(context.call);
  const { base } = host;
  const compare = `${url}/compare/${base}...${state.branch}?expand=1`;
  return { ...state, files: [], edit: { base, url: compare } };
}

/** A file that is only partly encrypted wasn't made with SOPS, or not only: leave it to its author. */
async function assertEncrypted(
  { manifests }: Pick<ProposalServices, 'manifests'>,
  snapshot: RepositorySnapshot,
  object: PlannedObject,
): Promise<void> {
  const text = (await snapshot.repository.readFile(object.path)) ?? '';
  const problem = manifests.encryptionProblem(text, object);
  if (problem === undefined) return;
  throw new ChatelaineError({
    code: 'manifest-refused',
    doing: `looking at ${object.path}`,
    wrong: `${object.path} isn’t fully encrypted: ${problem}`,
    state: 'Nothing changed.',
    next: 'Edit it in a pull request of your own.',
  });
}

export interface EditWatchOptions {
  readonly gitHost: GitHost;
  readonly gitops: Pick<ProposalServices, 'manifests' | 'proposals'>;
  readonly clock: Pick<Clock, 'now'>;
}

/** Follows encrypted files that people change themselves, where that differs from other proposals. */
export class EditWatch {
  readonly #options: EditWatchOptions;
  readonly #messages: ProposalMessages;
  /** Commits at which the file is known to be encrypted. A commit never changes, so each is read only once. */
  readonly #encryptedCommits = new LRUCache<string, true>({ max: 100 });

  constructor(options: EditWatchOptions, messages: ProposalMessages) {
    this.#messages = messages;
    this.#options = options;
  }

  /**
   * Waits for somebody to open the pull request. Returns the proposal once they have, so that it is followed like any
   * other.
   */
  async checkBranch(stored: StoredProposal, call: Call): Promise<StoredProposal | undefined> {
    const { gitHost, gitops, clock } = this.#options;
    const { record } = stored;
    const { expiresAt } = record;
    if (Date.parse(expiresAt) <= clock.now()) {
      await this.#messages.showFinal(record, notPushedCard(record.progress), call);
      await gitops.proposals.forget(stored, call);
      return undefined;
    }
    const branch = await readBranchStatus(gitHost, record, call);
    if (branch.state === 'proposed') {
      const { number, url } = branch.proposal;
      return gitops.proposals.change(
        stored,
        { ...record, progress: { ...record.progress, proposal: { number, url } } },
        call,
      );
    }
    const isPushed = branch.state === 'pushed';
    const problem = isPushed ? await this.#problemAt(record, branch.head, call) : undefined;
    await this.#messages.show(record, editCard(record, { expires: expiresAt, isPushed, problem }), call);
    if (problem !== undefined) await this.#addNote(stored, problem, call);
    return undefined;
  }

  /**
   * Blocks a proposal that should not be merged as it is: no approval of it counts, and the card says why. Returns
   * whether it did.
   */
  async blockIfExposed(stored: StoredProposal, { head }: Proposal, call: Call): Promise<boolean> {
    const { gitHost } = this.#options;
    const { record } = stored;
    if (record.edit === undefined) return false;
    const problem = await this.#problemAt(record, head, call);
    if (problem === undefined) return false;
    const description = 'the encrypted file is not as it should be';
    await showApproval(gitHost, head, { context: approvalContext, state: 'pending', description }, call);
    const { approval: _outdated, ...progress } = record.progress;
    await this.#messages.show(record, waitingCard(progress, { problem }), call);
    await this.#addNote(stored, problem, call);
    return true;
  }

  async #problemAt(record: ProposalRecord, head: CommitId, call: Call): Promise<string | undefined> {
    const key = `${record.id} ${head}`;
    if (this.#encryptedCommits.get(key) === true) return undefined;
    const problem = await problemOfPushedFile(this.#options, record, head, call);
    if (problem === undefined) this.#encryptedCommits.set(key, true);
    return problem;
  }

  /** An exposed value stays on every card from then on, whatever is pushed over it. */
  async #addNote(stored: StoredProposal, problem: string, call: Call): Promise<void> {
    const { approval: _outdated, ...progress } = stored.record.progress;
    const note = problem.slice(0, 500);
    if (progress.notes.includes(note)) return;
    const updated = {
      ...stored.record,
      progress: { ...progress, notes: [...progress.notes, note].slice(-10) },
    };
    await this.#options.gitops.proposals.change(stored, updated, call);
  }
}

export type BranchStatus =
  | { readonly state: 'not-yet' }
  | { readonly state: 'pushed'; readonly head: CommitId }
  | { readonly state: 'proposed'; readonly proposal: Proposal };

export async function readBranchStatus(
  gitHost: GitHost,
  { branch }: ProposalRecord,
  call: Call,
): Promise<BranchStatus> {
  const proposal = await gitHost.newestProposal(branch, call);
  if (proposal !== undefined) return { state: 'proposed', proposal };
  const head = await gitHost.head(branch, call);
  return head === undefined ? { state: 'not-yet' } : { state: 'pushed', head };
}

/** Threat: a person commits the file in clear text. What was pushed is exposed, whatever is pushed over it. */
export async function problemOfPushedFile(
  { gitHost, gitops: { manifests } }: Pick<EditWatchOptions, 'gitHost' | 'gitops'>,
  { object: { kind, path, ...target } }: ProposalRecord,
  head: CommitId,
  call: Call,
): Promise<string | undefined> {
  try {
    const text = await gitHost.readFile(RepoPath.parse(path), head, call);
    if (text === undefined) return `The branch has no ${path}: put it back, or close what you opened.`;
    const problem = manifests.encryptionProblem(text, { kind, target });
    if (problem === undefined) return undefined;
    return `${path} on the branch is not as it should be: ${problem}. If a value stood there in clear, it is exposed: give it a new one, encrypt the file with sops, and push again.`;
  } catch (error) {
    if (!isKnownError(error, 'forge-unexpected')) throw error;
    return `${path} on the branch can’t be looked at: ${error.wrong}.`;
  }
}
