/** Keeps the Slack message of each stored proposal up to date. */

import { type Call, within } from '../../../core/async/call.ts';
import { fallBackTo } from '../../../core/async/interruption.ts';
import { type Card, replyFor } from '../../../core/cards/card.ts';
import { ChatelaineError, fallBackOn, isKnownError } from '../../../core/errors.ts';
import type { MessageRef } from '../../../core/ports/surface.ts';
import { cardInView } from '../../../engine/views.ts';
import type { ProposalRecord, StoredProposal } from '../../../workflows/proposals/proposal.ts';
import { idAfterMerge } from '../../../workflows/proposals/stored-proposals.ts';
import type { ProposalWatchOptions } from './options.ts';
import { waitingCard } from './waiting-cards.ts';

type MessageOptions = Pick<
  ProposalWatchOptions,
  'surface' | 'gitops' | 'operations' | 'role' | 'fleet' | 'alertsChannel'
>;

const endHoldTimeoutMs = 10_000;

export class ProposalMessages {
  readonly #options: MessageOptions;
  readonly #isStillProposing: (id: string) => boolean;
  /** The last card shown, as JSON, by proposal ID. */
  readonly #lastShown = new Map<string, string>();

  /** `isStillProposing` tells whether a proposal's 'propose' operation has yet to show its final card. */
  constructor(options: MessageOptions, isStillProposing: (id: string) => boolean) {
    this.#options = options;
    this.#isStillProposing = isStillProposing;
  }

  /** Updates the proposal's message if possible. A failed update is repeated at the next check. */
  async show(record: ProposalRecord, card: Card, call: Call): Promise<void> {
    if (this.#canUpdate(record)) await this.#update(record, card, { isFinal: false }, call);
  }

  /** Shows how the proposal ended, and notifies the requester. Throws if that has to be tried again. */
  async showFinal(record: ProposalRecord, card: Card, call: Call): Promise<void> {
    if (!this.#canUpdate(record)) throw earlierCardPending();
    await this.#update(record, card, { isFinal: true }, call);
    await this.reply(record, card, 'has ended', call);
  }

  /**
   * Notifies the requester with a reply in the Slack thread of the proposal's message, because Slack doesn't notify
   * anyone of an edit. Call this before saving the change, so that a crash can't lose the reply. Repeating it posts
   * no duplicate, because the earlier reply is found by `event`. Throws if the reply may not have been posted.
   */
  async reply(
    { id, actor, messageRef, view }: ProposalRecord,
    card: Card,
    event: string,
    call: Call,
  ): Promise<void> {
    if (messageRef === undefined) return;
    await this.#options.surface
      .reply(messageRef, replyFor(actor, cardInView(this.#options.fleet, view, card)), call, `${id} ${event}`)
      .catch(ignoreRefusal);
  }

  /**
   * Posts a new message to ask people for something, in the alerts channel if the request came from a terminal. It is
   * posted once per `event`.
   */
  async post(record: ProposalRecord, card: Card, event: string, call: Call): Promise<MessageRef | undefined> {
    const { surface, alertsChannel: channel } = this.#options;
    const { id, replyTo, actor } = record;
    const place =
      actor.surface === 'terminal' && channel !== undefined ? { surface: 'slack', channel } : replyTo;
    return surface.show(place, this.#fullCard(record, card), call, `${id} ${event}`).catch(ignoreRefusal);
  }

  /** Posts the separate message about a held merge, or finds it if it was posted before. */
  async postHold(record: ProposalRecord, card: Card, call: Call): Promise<MessageRef> {
    return (await this.post(record, card, 'is held', call)) ?? { surface: 'none' };
  }

  /** An outage of Slack mustn't keep an approved merge on hold, so a failed edit is only left in the surface's queue. */
  async endHold(record: ProposalRecord, card: Card, call: Call): Promise<void> {
    const update = async (limited: Call): Promise<void> => {
      const message = record.holdMessage ?? (await this.postHold(record, card, limited));
      const options = { final: false, reopen: true, isUrgent: true };
      await this.#options.surface.update(message, this.#fullCard(record, card), options, limited);
    };
    await within(call, endHoldTimeoutMs, 'updating a message', update).catch(fallBackTo(undefined, call));
  }

  #fullCard({ actor, requestId, view }: ProposalRecord, card: Card): Card {
    return cardInView(this.#options.fleet, view, { askedBy: actor, requestId, ...card });
  }

  /**
   * Posts the message of a proposal that was opened while Slack was unreachable. The message is keyed by the proposal's
   * ID, so it is reused if the operation did post it after all. Returns undefined if it can't be posted now.
   */
  async postMissing(stored: StoredProposal, call: Call): Promise<StoredProposal | undefined> {
    const { surface, gitops, operations } = this.#options;
    const { id, actor, requestId, replyTo, progress, expiresAt } = stored.record;
    // Don't post if the 'apply' operation has already started, because that operation shows its own message.
    if ((await operations.journalState(idAfterMerge(id), call)) !== 'missing') return undefined;
    const card = { ...waitingCard(progress, { expires: expiresAt }), askedBy: actor, requestId };
    const messageRef = await surface.show(replyTo, card, call, id).catch((error: unknown) => {
      if (isKnownError(error, 'slack-refused')) return { surface: 'none' };
      if (isKnownError(error, 'slack-unreachable')) return undefined;
      throw error;
    });
    return messageRef && gitops.proposals.change(stored, { ...stored.record, messageRef }, call);
  }

  /** Drops the cached card, so that the next one is shown even if it is the same. */
  forget(id: string): void {
    this.#lastShown.delete(id);
  }

  forgetAll(): void {
    this.#lastShown.clear();
  }

  /**
   * Whether the proposal's message may be edited now. Edits wait until the 'propose' operation has shown its final
   * card ("waiting for approval"), because that card would overwrite them.
   */
  #canUpdate({ id, messageRef, progress }: ProposalRecord): boolean {
    const isMissing = messageRef === undefined && progress.proposal !== undefined;
    return !isMissing && !this.#isStillProposing(id);
  }

  async #update(
    record: ProposalRecord,
    card: Card,
    { isFinal }: { readonly isFinal: boolean },
    call: Call,
  ): Promise<void> {
    const { surface, role } = this.#options;
    const { id, messageRef } = record;
    const fullCard = this.#fullCard(record, card);
    const cardText = JSON.stringify(fullCard);
    if (messageRef === undefined || this.#lastShown.get(id) === cardText) return;
    this.#lastShown.set(id, cardText);
    // Drop the edit if this pod is no longer the leader. Threat: the pod is paused here, resumes after the next
    // leader has finished the work, and overwrites the newer card.
    const isStillWanted = (): boolean => {
      const isLeading = role() === 'leader';
      if (!isLeading) this.#lastShown.delete(id);
      return isLeading;
    };
    await surface
      .update(messageRef, fullCard, { final: isFinal, reopen: true, isStillWanted }, call)
      .catch((error: unknown) => {
        this.#lastShown.delete(id);
        if (!isKnownError(error) || (isFinal && !isKnownError(error, 'slack-refused'))) throw error;
      });
  }
}

/** Ignores the error if Slack refuses a message, for example because the channel is gone. Retrying wouldn't help. */
export const ignoreRefusal = fallBackOn(['slack-refused'], undefined);

function earlierCardPending(): ChatelaineError {
  return new ChatelaineError({
    code: 'slack-unreachable',
    activity: 'posting the outcome of a pull request',
    problem: 'Chatelaine is still trying to post an earlier update about this pull request',
    state: 'The request is still being tracked.',
    next: 'Chatelaine will post the outcome the next time it checks the pull request.',
  });
}
