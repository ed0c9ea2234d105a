import type { Call, Clock } from '../core/call.ts';
import { within } from '../core/call.ts';
import type { Card } from '../core/card.ts';
import { replyFor } from '../core/card.ts';
import { ChatelaineError, describeUnknown, isKnownError, isTransient } from '../core/errors.ts';
import type { Log } from '../core/log.ts';
import type { CommitId } from '../core/names.ts';
import { isSameLogin, RepoPath } from '../core/names.ts';
import { dayMs } from '../core/time.ts';
import type { Role } from '../engine/leader-election.ts';
import type { Loop } from '../engine/loops.ts';
import { everyWhileLeading } from '../engine/loops.ts';
import type { Operations } from '../engine/operation.ts';
import type { BlockingFreeze, Freezes } from '../freeze/freeze.ts';
import { findBlockingFreeze } from '../freeze/freeze.ts';
import type { Cluster } from '../ports/cluster.ts';
import type { Deployer } from '../ports/deployer.ts';
import type { GitHost, Proposal } from '../ports/git-host.ts';
import type { SecretSync } from '../ports/secret-sync.ts';
import type { ThreadedSurface } from '../ports/surface.ts';
import type { Vault } from '../ports/vault.ts';
import { existingProperties } from '../secrets/write.ts';
import { applyCommit } from './apply.ts';
import { firstApproval, readApproval, showApproval } from './approval.ts';
import type { MergeProblem } from './card.ts';
import {
  abandonedMergeCard,
  awaitingFluxCard,
  awaitingValuesCard,
  awaitingVaultCard,
  closedCard,
  expiredCard,
  frozenProposalCard,
  heldMergeCard,
  heldMergeNotice,
  unapprovedMerge,
  valuesNeededCard,
  waitingCard,
} from './card.ts';
import { EditWatch } from './edit.ts';
import type { ProposalProgress, ProposalRecord, ProposalServices, StoredProposal } from './proposal.ts';
import { touchedByProposal } from './proposal.ts';
import { deleteOwnBranch, discardRebase, finishReplacing, rebase } from './rebase.ts';
import { missingValues } from './values.ts';

/**
 * Follows the proposals that wait on the Git host, while this replica leads: keeps the approval status up to date,
 * shows the requester where their proposal stands, and starts the next operation after a merge. It polls: a
 * homelab sits behind NAT, and webhooks get lost. A webhook only speeds it up.
 */
export class ProposalWatch {
  readonly #options: WatchProposalsOptions;
  /** Operations after a merge that run in this process, by proposal. */
  readonly #nextOperations = new Map<string, Promise<void>>();
  /** The last card of each proposal, as JSON. */
  readonly #lastShown = new Map<string, string>();
  /** By proposal: the newest request for an immediate check that was handled. */
  readonly #handledRequests = new Map<string, string | undefined>();
  /**
   * Proposals whose operation has yet to show its last card. They get none from here until then: its “waits for approval” would
   * replace any later one.
   */
  readonly #stillProposing = new Set<string>();
  /** Since when the host says that a proposal conflicts with the base, by its newest commit. */
  readonly #conflicts = new Map<CommitId, number>();
  /** Requests to Flux that are under way, by proposal. */
  readonly #applying = new Map<string, Promise<void>>();
  /** Since when an applied ExternalSecret is in no list of Flux, by proposal. */
  readonly #unlisted = new Map<string, number>();
  readonly #edits: EditWatch;
  #problem: string | undefined;
  #waiting: number | undefined;

  constructor(options: WatchProposalsOptions) {
    this.#options = options;
    this.#edits = new EditWatch({ ...options, show: (...args) => this.#show(...args) });
  }

  loops(): readonly Loop[] {
    const { clock, pollMs, requestPollMs, role } = this.#options;
    let polledAt = Number.NEGATIVE_INFINITY;
    const loop = everyWhileLeading(this.#options, {
      name: 'the watch for proposals',
      everyMs: Math.min(pollMs, requestPollMs ?? pollMs),
      timeoutMs: roundTimeoutMs,
      isLeader: () => role() === 'leader',
      work: (call) => {
        const isDue = requestPollMs === undefined || clock.monotonic() - polledAt >= pollMs;
        if (isDue) polledAt = clock.monotonic();
        return this.#checkAll((stored) => isDue || this.#isCheckRequested(stored), call);
      },
      forget: () => {
        this.#problem = undefined;
        this.#waiting = undefined;
        this.#lastShown.clear();
      },
    });
    return [loop];
  }

  /** Nothing to save: records are saved as they change. */
  async flush(): Promise<void> {}

  problems(): readonly string[] {
    return this.#problem === undefined ? [] : [this.#problem];
  }

  /** How many wait for people, or for what follows their merge. */
  readings(): { readonly proposals?: number } {
    return this.#options.role() === 'leader' ? { proposals: this.#waiting } : {};
  }

  #isCheckRequested({ record }: StoredProposal): boolean {
    return (
      record.checkRequestedAt !== undefined &&
      this.#handledRequests.get(record.id) !== record.checkRequestedAt
    );
  }

  async #checkAll(filter: (stored: StoredProposal) => boolean, call: Call): Promise<void> {
    const { gitops, role } = this.#options;
    const { signal } = call;
    const all = await gitops.proposals.list(call).catch((error: unknown) => this.#noteFault(error, signal));
    this.#waiting = all?.length;
    if (all === undefined) return;
    const due = all.filter((stored) => filter(stored) || this.#stillProposing.has(stored.record.id));
    if (due.length > 0 || all.length === 0) this.#problem = undefined;
    for (const stored of due) {
      if (signal.aborted || role() !== 'leader') return;
      const { id, requestId, actor } = stored.record;
      if (this.#nextOperations.has(id)) continue;
      await within({ signal, requestId, actor }, checkTimeoutMs, 'checking a proposal', (limited) =>
        this.#handle(stored, filter(stored), limited),
      ).catch((error: unknown) => this.#noteFault(error, signal));
    }
  }

  async #handle(stored: StoredProposal, isDue: boolean, call: Call): Promise<void> {
    const { id, checkRequestedAt } = stored.record;
    const mayBeOpen = !this.#handledRequests.has(id) || this.#stillProposing.has(id);
    if (mayBeOpen && (await this.#options.operations.journalState(id, call)) === 'open') {
      this.#stillProposing.add(id);
      if (!isDue) return;
    } else this.#stillProposing.delete(id);
    this.#handledRequests.set(id, checkRequestedAt);
    await this.#check(stored, call);
  }

  /** A proposal that can't be checked is retried at the next poll; the others don't wait for it. */
  #noteFault(error: unknown, signal: AbortSignal): undefined {
    if (signal.aborted) return undefined;
    if (!isKnownError(error)) throw error;
    if (this.#problem === undefined) {
      this.#options.log.warn({ code: error.code, reason: error.wrong }, 'could not check proposals');
    }
    this.#problem = `proposals wait: ${error.doing}: ${error.wrong}`;
    return undefined;
  }

  async #check(stored: StoredProposal, call: Call): Promise<void> {
    const { record } = stored;
    if (record.progress.proposal === undefined) {
      const proposed = await this.#edits.checkBranch(stored, call);
      return proposed === undefined ? undefined : this.#check(proposed, call);
    }
    const replacing = record.rebasing ?? record.replaces;
    if (replacing !== undefined && (await this.#freezeOver(record)) === undefined) {
      const followed = await finishReplacing(this.#options, stored, call);
      return followed === undefined ? undefined : this.#check(followed, call);
    }
    if (record.messageRef === undefined) {
      const shown = await this.#showMissedCard(stored, call);
      if (shown !== undefined) return this.#check(shown, call);
    }
    const proposal = await this.#options.gitHost.proposal(record.progress.proposal.number, call);
    await this.#follow(stored, proposal, call);
  }

  #follow(stored: StoredProposal, proposal: Proposal, call: Call): Promise<unknown> {
    if (proposal.state === 'merged') return this.#checkMerged(stored, proposal, call);
    if (proposal.state === 'closed') return this.#endClosed(stored, call);
    return this.#checkOpen(stored, proposal, call);
  }

  /**
   * Slack was away when it was proposed. Shown by the proposal's name, it is the message that the operation may have posted
   * in the end. Returns undefined if it can't be shown now.
   */
  async #showMissedCard(stored: StoredProposal, call: Call): Promise<StoredProposal | undefined> {
    const { surface, gitops, operations } = this.#options;
    const { id, actor, requestId, replyTo, progress, expiresAt } = stored.record;
    // The message is that operation's now.
    if ((await operations.journalState(idAfterMerge(id), call)) !== 'missing') return undefined;
    const card = { ...waitingCard(progress, { expires: expiresAt }), askedBy: actor, requestId };
    const messageRef = await surface.show(replyTo, card, call, id).catch((error: unknown) => {
      if (isKnownError(error, 'slack-refused')) return { surface: 'none' };
      if (isKnownError(error, 'slack-unreachable')) return undefined;
      throw error;
    });
    return messageRef && gitops.proposals.change(stored, { ...stored.record, messageRef }, call);
  }

  /** What was merged goes on in Vault only if the base branch has it, and somebody else has approved it. */
  async #checkMerged(stored: StoredProposal, proposal: Proposal, call: Call): Promise<void> {
    const { clock, gitops } = this.#options;
    const { record } = stored;
    const commit = proposal.mergeCommit ?? proposal.head;
    if (record.merged === commit) return this.#awaitValues(stored, commit, call);
    const words = `merged${byWhom(proposal, gitops)} as ${commit.slice(0, 7)}`;
    const merged = { state: 'done' as const, words };
    const approval = await this.#readApprovalOfMerged(record, proposal, call);
    const progress: ProposalProgress = { ...record.progress, approval, merged };
    const isNew = record.progress.merged === undefined;
    const expiresAt = new Date(clock.now() + gitops.expiryDays * dayMs).toISOString();
    const problem = await this.#mergeProblem({ ...record, progress }, { proposal, commit }, call);
    if (problem !== undefined) {
      const held = { ...record, progress, expiresAt: isNew ? expiresAt : record.expiresAt };
      return this.#holdMerged(stored, held, problem, call);
    }
    if (record.edit === undefined) await discardRebase(this.#options.gitHost, record, call);
    const approved = { ...record, progress, merged: commit, expiresAt };
    // Its name is free for the next proposal from now on, and its ExternalSecret waits for its value.
    const changed = await gitops.proposals.change(stored, approved, call);
    if (changed !== undefined) await this.#awaitValues(changed, commit, call);
  }

  async #readApprovalOfMerged(
    { path, commit, actor, object }: ProposalRecord,
    proposal: Proposal,
    call: Call,
  ): Promise<ProposalProgress['approval']> {
    const { gitHost, gitops } = this.#options;
    if (gitops.approval === 'anybody') return firstApproval(gitops);
    const file = RepoPath.parse(object.path);
    const source = { proposal, pushed: commit, file, requester: actor, people: gitops.people };
    const { state, description } = await readApproval(gitHost, source, call);
    if (state === 'success') return { state: 'done', words: description };
    // Where nothing is in Vault, the merge was all that there was to hold back.
    return path === undefined
      ? { state: 'unsure', words: 'merged without the approval of somebody else' }
      : { state: 'working', words: description };
  }

  /**
   * Threat: whoever may write to the repository can point a pull request at another branch, and merge it there without
   * any rule.
   */
  async #mergeProblem(
    { progress, object, path }: ProposalRecord,
    { proposal, commit }: { readonly proposal: Proposal; readonly commit: CommitId },
    call: Call,
  ): Promise<MergeProblem | undefined> {
    const { gitHost } = this.#options;
    const { base } = gitHost;
    const head = await gitHost.head(base, call);
    if (head === undefined || !(await gitHost.isDescendant({ ancestor: commit, of: head }, call))) {
      return {
        what: `not into ${base}`,
        next: `It was merged into ${proposal.base} as ${commit.slice(0, 7)}, which ${base} doesn’t have. Merge it there, too.`,
      };
    }
    const text =
      path === undefined ? undefined : await gitHost.readFile(RepoPath.parse(object.path), head, call);
    if (path !== undefined && !hasChange(progress, text)) {
      return {
        what: `${base} doesn’t have it any more`,
        next: 'Somebody has taken it back there. Ask again if it is still wanted.',
        isFinal: true,
      };
    }
    if (progress.approval?.state !== 'working') return undefined;
    return unapprovedMerge(progress, proposal.head);
  }

  async #holdMerged(
    stored: StoredProposal,
    held: ProposalRecord,
    problem: MergeProblem,
    call: Call,
  ): Promise<void> {
    const { gitops, surface } = this.#options;
    const { progress, expiresAt, replyTo, actor, requestId } = held;
    const isLate = stored.record.progress.merged !== undefined && this.#isOver(held);
    if (isLate || problem.isFinal === true) {
      await this.#show(held, abandonedMergeCard(progress, problem), call, true);
      return gitops.proposals.forget(stored, call);
    }
    await this.#show(held, heldMergeCard(progress, problem, expiresAt), call);
    if (stored.record.progress.merged === undefined) {
      // Slack notifies nobody of an edit, so ask in a new message.
      await surface
        .show(
          replyTo,
          { ...heldMergeNotice(progress, problem), askedBy: actor, requestId },
          call,
          `${held.id} is held`,
        )
        .catch((error: unknown) => {
          if (!isKnownError(error, 'slack-refused')) throw error;
        });
    }
    if (JSON.stringify(held) !== JSON.stringify(stored.record))
      await gitops.proposals.change(stored, held, call);
  }

  /**
   * Continues as soon as Vault has every value that only a person could provide, whoever wrote it and by whatever
   * means.
   */
  async #awaitValues(stored: StoredProposal, merged: CommitId, call: Call): Promise<void> {
    const { gitops, vault, surface } = this.#options;
    const { record } = stored;
    const { expiresAt, progress, actor, requestId } = record;
    const isLate = this.#isOver(record);
    const problem = isLate ? undefined : await this.#vaultProblem(record, call);
    if (problem !== undefined) return this.#show(record, awaitingVaultCard(progress, problem), call);
    const missing = isLate ? [] : ((await missingValues(vault, record, call)) ?? []);
    if (missing.length === 0)
      return this.#startNext(stored, operationAfterMerge(record, merged, this.#options), call);
    if (!(await this.#isApplied(record, merged))) {
      return this.#show(record, awaitingFluxCard(progress), call);
    }
    await this.#show(record, awaitingValuesCard(progress, missing, expiresAt), call);
    if (record.valuesRequested === true) return;
    // Slack notifies nobody of an edit, so ask in a new message.
    const question = { ...valuesNeededCard(progress, missing), askedBy: actor, requestId };
    await surface
      .show(record.replyTo, question, call, `${record.id} needs values`)
      .catch((error: unknown) => {
        if (!isKnownError(error, 'slack-refused')) throw error;
      });
    await gitops.proposals.change(stored, { ...record, valuesRequested: true }, call);
  }

  /** Why Vault takes nothing now. People may need hours to unseal it, which is longer than an operation waits. */
  async #vaultProblem({ path }: ProposalRecord, call: Call): Promise<string | undefined> {
    if (path === undefined) return undefined;
    try {
      await existingProperties(this.#options.vault, path, call);
      return undefined;
    } catch (error) {
      if (call.signal.aborted) throw error;
      // The operation reports any other fault.
      return isTransient(error) ? error.wrong : undefined;
    }
  }

  /** A value can only be entered for an ExternalSecret that is in the cluster. Has Flux apply it if it isn't. */
  async #isApplied({ id, object, ...record }: ProposalRecord, commit: CommitId): Promise<boolean> {
    const { cluster, secretSync, clock, log, applyMs } = this.#options;
    if (!cluster.health().ready) return false;
    if (secretSync.externalSecret(object) !== undefined) return this.#isListed(id, object);
    if (this.#applying.has(id) || (await this.#freezeOver({ id, object, ...record })) !== undefined)
      return false;
    const { requestId, actor } = record;
    const call = { signal: AbortSignal.timeout(applyMs), requestId, actor };
    const applying = applyCommit({ ...this.#options, clock }, { object, commit, mark: id }, call)
      .catch((error: unknown) => {
        log.warn({ requestId, reason: describeUnknown(error) }, 'Flux not asked to apply a proposal');
      })
      .finally(() => this.#applying.delete(id));
    this.#applying.set(
      id,
      applying.then(() => undefined),
    );
    return false;
  }

  /**
   * Flux lists an object a moment after it has applied it, and whether somebody may enter a value can depend on that list.
   * If it never lists it, people are asked all the same.
   */
  #isListed(id: string, object: ProposalRecord['object']): boolean {
    const { secretSync, clock } = this.#options;
    if (secretSync.sourceNamespaces(object).length > 0) return true;
    const now = clock.monotonic();
    const since = this.#unlisted.get(id) ?? now;
    this.#unlisted.set(id, since);
    return now - since >= listingMs;
  }

  async #checkOpen(stored: StoredProposal, proposal: Proposal, call: Call): Promise<void> {
    const { gitops, clock } = this.#options;
    const { record } = stored;
    if (this.#isOver(record)) return this.#expire(record, proposal.number, call);
    const remainingMs = Date.parse(record.expiresAt) - clock.now();
    if (await this.#edits.blockIfExposed(stored, proposal, call)) return;
    const conflicts = this.#isConflicting(proposal);
    if (conflicts && (await this.#freezeOver(record)) === undefined) {
      const rebased = await rebase(this.#options, stored, proposal, call);
      if (rebased !== undefined) return this.#check(rebased, call);
    }
    const approval = await this.#updateApproval(record, proposal, call);
    const isExpiring = remainingMs <= expiryNoticeMs;
    const updated: ProposalRecord = { ...record, progress: { ...record.progress, approval } };
    const card = waitingCard(updated.progress, { expires: updated.expiresAt, isExpiring, conflicts });
    await this.#show(updated, card, call);
    if (isApproved(updated) && !isApproved(record))
      await this.#reply(record, card, `#${proposal.number} is approved`, call);
    if (JSON.stringify(updated) !== JSON.stringify(record))
      await gitops.proposals.change(stored, updated, call);
  }

  /** Whoever asked is told of the end, and that can wait. */
  #isOver({ expiresAt }: Pick<ProposalRecord, 'expiresAt'>): boolean {
    const { clock, isQuiet } = this.#options;
    return Date.parse(expiresAt) <= clock.now() && isQuiet?.() !== true;
  }

  /** Gitea reports a conflict for some moments after each push. */
  #isConflicting({ mergeable, head }: Proposal): boolean {
    if (mergeable !== 'no') {
      this.#conflicts.delete(head);
      return false;
    }
    const now = this.#options.clock.monotonic();
    const since = this.#conflicts.get(head) ?? now;
    this.#conflicts.set(head, since);
    return now - since >= this.#options.conflictMs;
  }

  async #updateApproval(
    { actor, object }: ProposalRecord,
    proposal: Proposal,
    call: Call,
  ): Promise<ProposalProgress['approval']> {
    const { gitHost, gitops } = this.#options;
    if (gitops.approval === 'anybody') return firstApproval(gitops);
    const source = { proposal, file: RepoPath.parse(object.path), requester: actor, people: gitops.people };
    const status = await readApproval(gitHost, source, call);
    await showApproval(gitHost, proposal.head, status, call);
    return { state: status.state === 'success' ? 'done' : 'working', words: status.description };
  }

  async #expire(record: ProposalRecord, number: number, call: Call): Promise<void> {
    const { gitHost } = this.#options;
    const freeze = await this.#freezeOver(record);
    if (freeze !== undefined) return this.#show(record, expiredCard(record.progress, freeze), call);
    const text = 'Nobody merged this in time, so it is closed. Ask again in Slack if it is still wanted.';
    await gitHost.comment(number, { mark: 'expired', text }, call);
    await gitHost.closeProposal(number, call);
  }

  /** Nothing was written before the merge, so there is nothing to take back but the bot's own branch. */
  async #endClosed(stored: StoredProposal, call: Call): Promise<void> {
    const { gitHost, gitops, clock } = this.#options;
    const { record } = stored;
    const progress = withoutApproval(record.progress, gitops);
    const freeze = await this.#freezeOver(record);
    if (freeze !== undefined) return this.#show(record, frozenProposalCard(progress, freeze), call);
    if (record.edit === undefined) {
      await deleteOwnBranch(gitHost, record.branch, call);
      await discardRebase(gitHost, record, call);
    }
    // Whoever closes it earlier has a reason of their own.
    const isLate = Date.parse(record.expiresAt) <= clock.now();
    await this.#show(record, closedCard(progress, isLate ? record.expiresAt : undefined), call, true);
    await gitops.proposals.forget(stored, call);
  }

  /**
   * Tells whoever asked, who isn't notified of an edit. Before the change is saved: another replica that repeats it finds the
   * reply by its name. Throws if it may not have been shown.
   */
  async #reply(
    { id, actor, messageRef }: ProposalRecord,
    card: Card,
    what: string,
    call: Call,
  ): Promise<void> {
    if (messageRef === undefined) return;
    await this.#options.surface
      .reply(messageRef, replyFor(actor, card), call, `${id} ${what}`)
      .catch((error: unknown) => {
        if (!isKnownError(error, 'slack-refused')) throw error;
      });
  }

  /** With `last` whoever asked is told as well, and it throws if the surface didn't accept the card. */
  async #show(record: ProposalRecord, card: Card, call: Call, last = false): Promise<void> {
    const isMissed = record.messageRef === undefined && record.progress.proposal !== undefined;
    if (!isMissed && !this.#stillProposing.has(record.id)) await this.#edit(record, card, call, last);
    else if (last) throw earlierCardPending();
    if (last) await this.#reply(record, card, 'has ended', call);
  }

  async #edit(record: ProposalRecord, card: Card, call: Call, last: boolean): Promise<void> {
    const { surface, role } = this.#options;
    const { id, actor, requestId, messageRef } = record;
    const fullCard = { askedBy: actor, requestId, ...card };
    const cardText = JSON.stringify(fullCard);
    if (messageRef === undefined || this.#lastShown.get(id) === cardText) return;
    this.#lastShown.set(id, cardText);
    // Threat: a replica that was paused here, and wakes up when the next leader has finished the work.
    const isStillWanted = (): boolean => {
      const isLeading = role() === 'leader';
      if (!isLeading) this.#lastShown.delete(id);
      return isLeading;
    };
    await surface
      .update(messageRef, fullCard, { final: last, reopen: true, isStillWanted }, call)
      .catch((error: unknown) => {
        this.#lastShown.delete(id);
        if (!isKnownError(error) || (last && !isKnownError(error, 'slack-refused'))) throw error;
      });
  }

  /** Throws if the freezes can't be read: then nothing is started either. */
  async #freezeOver(record: ProposalRecord): Promise<BlockingFreeze | undefined> {
    return findBlockingFreeze(await this.#options.freezes.readRecent(), () => touchedByProposal(record));
  }

  /**
   * Starts the next operation, and forgets the proposal once that operation has ended, or another replica has it. The
   * operation's id is the same in every replica, so a leader that died can't have started another one. If writes are
   * frozen, it isn't started until the thaw.
   */
  async #startNext(stored: StoredProposal, next: NextOperation, call: Call): Promise<void> {
    const freeze = await this.#freezeOver(stored.record);
    if (freeze !== undefined)
      return this.#show(stored.record, frozenProposalCard(next.state.progress, freeze), call);
    const { operations, gitops, log } = this.#options;
    const { id, requestId, actor, replyTo, messageRef } = stored.record;
    // A journal that can't be read doesn't show that the work was taken up, so the proposal must stay.
    if ((await operations.journalState(idAfterMerge(id), call)) === 'unknown') return;
    const request = {
      id: idAfterMerge(id),
      kind: next.kind,
      state: next.state,
      actor,
      requestId,
      replyTo,
      locks: [],
      messageRef,
      continues: id,
    };
    const running = operations
      .start(request)
      .then(() =>
        gitops.proposals.forget(stored, { signal: AbortSignal.timeout(checkTimeoutMs), requestId, actor }),
      )
      .catch((error: unknown) => {
        log.warn(
          { operation: request.id, kind: next.kind, reason: describeUnknown(error) },
          'could not start the operation that follows a proposal',
        );
      })
      .finally(() => {
        this.#nextOperations.delete(id);
        this.#lastShown.delete(id);
        this.#unlisted.delete(id);
        this.#handledRequests.delete(id);
        this.#stillProposing.delete(id);
      });
    this.#nextOperations.set(id, running);
  }
}

export interface WatchProposalsOptions {
  readonly gitHost: GitHost;
  readonly gitops: Omit<ProposalServices, 'encrypter'>;
  readonly operations: Pick<Operations, 'start' | 'journalState'>;
  readonly surface: ThreadedSurface;
  readonly vault: Pick<Vault, 'properties'>;
  readonly cluster: Pick<Cluster, 'health'>;
  readonly secretSync: Pick<SecretSync, 'externalSecret' | 'sourceNamespaces'>;
  readonly deployer: Deployer;
  readonly freezes: Pick<Freezes, 'readRecent'>;
  readonly role: () => Role;
  readonly isQuiet?: () => boolean;
  readonly clock: Clock;
  readonly log: Log;
  /** How often each proposal is checked. */
  readonly pollMs: number;
  /** How often to look for requests for an immediate check; absent if nobody can make them. */
  readonly requestPollMs?: number;
  /** How long the Git host has to report a conflict before it is believed. */
  readonly conflictMs: number;
  /** How long Flux has to apply a merged proposal, and External Secrets to sync it. */
  readonly applyMs: number;
  readonly syncMs: number;
}

/** For one check of one proposal. */
const checkTimeoutMs = 60_000;

/** For all of them, one after the other. */
const roundTimeoutMs = 60 * checkTimeoutMs;

/** How long Flux may take to list what it has applied. */
const listingMs = 10_000;

/** How long before expiry the card warns about it. */
const expiryNoticeMs = 2 * dayMs;

/** The operation after a merge. */
export interface NextOperation {
  readonly kind: 'apply';
  readonly state: { readonly progress: ProposalProgress; readonly [field: string]: unknown };
}

export function idAfterMerge(id: string): string {
  return `${id}a`;
}

function earlierCardPending(): ChatelaineError {
  return new ChatelaineError({
    code: 'slack-unreachable',
    doing: 'showing how a proposal ended',
    wrong: 'its earlier card isn’t shown yet',
    state: 'The proposal is still followed.',
    next: 'Its end is shown at the next check.',
  });
}

function isApproved({ progress }: ProposalRecord): boolean {
  return progress.approval?.state === 'done';
}

/** Whether the base branch still has what was proposed, by the file's text there. */
function hasChange({ change, properties }: ProposalProgress, text: string | undefined): boolean {
  if (change === 'new') return text !== undefined;
  return change !== 'add' || properties.every((each) => text?.includes(each) === true);
}

/** A card has many readers: `you` only where the configuration knows one person. */
function byWhom({ mergedBy }: Proposal, { people }: Pick<ProposalServices, 'people'>): string {
  if (mergedBy === undefined) return '';
  const [logins = []] = people.size === 1 ? people.values() : [];
  return logins.some((each) => isSameLogin(each, mergedBy)) ? ' by you' : ` by ${mergedBy}`;
}

/** Nobody waits for an approval any more. */
function withoutApproval(
  progress: ProposalProgress,
  { approval }: Pick<ProposalServices, 'approval'>,
): ProposalProgress {
  if (approval === 'anybody') return { ...progress, closed: true, approval: undefined };
  if (progress.approval?.state === 'done') return { ...progress, closed: true };
  return { ...progress, closed: true, approval: { state: 'skipped', words: 'nobody else approved it' } };
}

export function operationAfterMerge(
  { progress, object, path, sources }: ProposalRecord,
  commit: CommitId,
  { applyMs, syncMs }: { readonly applyMs: number; readonly syncMs: number },
): NextOperation {
  return {
    kind: 'apply',
    state: {
      progress,
      object,
      path,
      sources,
      commit,
      readers: [],
      consumers: [],
      syncMs,
      rolloutMs: 0,
      applyMs,
    },
  };
}
