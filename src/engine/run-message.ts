/** Keeps the message of a running operation up to date, from its first card to its final replies. */

import type { Call } from '../core/async/call.ts';
import { waitUntil } from '../core/async/poll.ts';
import { retryWhileUnavailable } from '../core/async/retry.ts';
import { botCommand } from '../core/cards/bot-command.ts';
import type { Card } from '../core/cards/card.ts';
import { withTimes } from '../core/cards/times.ts';
import type { Clock } from '../core/clock.ts';
import { describeUnknown, isTransient } from '../core/errors.ts';
import type { Log, LogFields } from '../core/log.ts';
import { type OperationSurface, outsideRoutineThread } from '../core/ports/surface.ts';
import { notesForResult, type StoredNote, withRequestNotes } from '../core/request-notes.ts';
import { type JournalEntry, readJournalState } from './journal/entry.ts';
import type { Journal } from './journal/journal.ts';
import type { AutomaticRollback, Operation, OperationStatus, ShownResult, View } from './operation.ts';
import {
  type CardOptions,
  type EditFence,
  notificationOf,
  showFirstCard,
  showLastCard,
} from './operation-message.ts';
import type { RecordStore } from './records/records.ts';
import { parseStored } from './records/unknown-fields.ts';
import { cardInView, visibleInView } from './views.ts';

export interface RunMessageOptions extends View {
  readonly kinds: readonly Operation[];
  readonly rollback?: AutomaticRollback;
  readonly records: RecordStore;
  readonly surface: OperationSurface;
  readonly clock: Clock;
  readonly log: Log;
  readonly onResult?: (result: ShownResult) => void;
}

type State = JournalEntry['state'];

/** The parts of a running operation that are needed to render its message. */
interface ShownRun {
  /** Aborts at shutdown, and when this pod loses the journal. */
  readonly call: Call;
  /** Aborts only at shutdown. */
  readonly shutdownCall: Call;
  state(): State;
  elapsedMs(): number;
  logFields(): LogFields;
}

/** A card with more steps than this takes milliseconds to build, so it is updated less often. */
const longCardSteps = 50;

/** The pause grows with the card, so that updates take the same share of the CPU in a batch of any size. */
function pauseAfter({ steps = [] }: Card): number {
  return steps.length > longCardSteps ? Math.max(1_000, steps.length * 5) : 0;
}

function notesOf(
  operation: Operation,
  { notes = [] }: JournalEntry,
  state: State,
  card: Card,
): readonly StoredNote[] {
  return notesForResult(notes, operation.livePaths?.(state) ?? (card.state === 'success' ? 'all' : []));
}

export class RunMessage {
  readonly #options: RunMessageOptions;
  readonly #operation: Operation;
  readonly #journal: Journal;
  readonly #run: ShownRun;
  #isDrawScheduled = false;
  #drawPauseMs = 0;
  #drawnState: Card['state'] | 'milestone' = 'working';
  /** True if this operation reuses the message of a finished one, until that message has been reopened. */
  #reopens: boolean;
  /** Resolves when the first card was posted. Steps don't wait for it, unless they need the message. Never rejects. */
  #firstCard: Promise<void> = Promise.resolve();

  constructor(options: RunMessageOptions, operation: Operation, journal: Journal, run: ShownRun) {
    this.#options = options;
    this.#operation = operation;
    this.#journal = journal;
    this.#run = run;
    this.#reopens = journal.entry.messageRef !== undefined;
  }

  /** Posts the first card in the background. */
  showFirst(): void {
    this.#firstCard = this.#showFirst();
  }

  /** Waits for the first card. Returns undefined if it couldn't be posted. */
  reference(): Promise<JournalEntry['messageRef']> {
    return this.#firstCard.then(() => this.#journal.entry.messageRef);
  }

  /** Waits for the first card, and replies in its thread. */
  reply(card: Card, name: string): Promise<void> {
    return this.#firstCard.then(() => this.#reply(card, name));
  }

  /**
   * A card in a routine thread is also posted in the channel, unless it is green. The copy has a name, so a correction
   * edits it. `earlier` is the card that this one corrects.
   */
  async showLast(card: Card, call: Call, earlier = card): Promise<boolean> {
    await this.#firstCard;
    await this.#awaitEarlierCard(call);
    const options = { ...this.#cardOptions(), fence: this.#onlyWhileHeld() };
    const { entry, id } = this.#journal;
    const isShown = await showLastCard(options, entry, card, call);
    if (isShown) this.#reportResult(card, earlier !== card || entry.predecessors !== undefined);
    const channel = outsideRoutineThread(entry.replyTo);
    if (channel === undefined || (isShown && card.state === 'success' && earlier.state === 'success'))
      return isShown;
    const copy = { replyTo: channel, continues: `${entry.continues ?? id} in the channel` };
    return (await showLastCard(options, copy, card, call)) || isShown;
  }

  #reportResult(card: Card, isCorrection: boolean): void {
    const { id, entry } = this.#journal;
    const { actor, requestId, fault, messageRef } = entry;
    if (messageRef === undefined) return;
    const shown = { id, operation: this.#operation, state: this.#run.state(), card, messageRef };
    this.#options.onResult?.({ ...shown, actor, requestId, fault, isCorrection });
  }

  /**
   * Waits until the previous operation in this message has shown its final card, which could otherwise arrive later
   * and replace ours.
   */
  async #awaitEarlierCard(call: Call): Promise<void> {
    const { records, clock } = this.#options;
    const { continues } = this.#journal.entry;
    if (continues === undefined) return;
    const isOpen = () =>
      readJournalState(records, continues, call).then((state) => state === 'open', isTransient);
    await waitUntil({ clock, call }, { intervalMs: 1_000 }, async () => !(await isOpen()));
  }

  /**
   * Posts the operation's final replies in its Slack thread. Safe to repeat, because a reply with the same name isn't
   * posted twice.
   */
  async replyAtEnd(card: Card): Promise<void> {
    const { actor, requestId } = this.#journal.entry;
    const maySee = visibleInView(this.#options, this.#journal.entry);
    const replies =
      this.#operation.repliesAtEnd?.(this.#run.state(), { card, actor, requestId, maySee }) ?? [];
    for (const [index, each] of replies.entries())
      await this.#reply(each, index === 0 ? 'has ended' : `has ended, ${index + 1}`);
  }

  /**
   * Replaces the final card, and notifies the requester unless it only adds a remark to the card that was `shown`.
   * `earlier` counts the corrections before this one. Safe to repeat.
   */
  async correct(earlier: number, shown?: Card, hasSameVerdicts = false): Promise<void> {
    const card = this.card();
    await this.showLast(card, this.#run.call, shown);
    if (hasSameVerdicts && card.state === shown?.state) return;
    const name = earlier === 0 ? 'was corrected' : `was corrected, ${earlier + 1}`;
    await this.#reply(notificationOf(card, this.#journal.entry.actor), name);
  }

  /** Replies instead of editing, because the journal may be old, and a terminal's card can't be edited. Safe to repeat. */
  async reportUnfinishedWatch(): Promise<void> {
    this.#options.log.warn(this.#run.logFields(), 'watch not finished');
    const lines = [
      ['This result may be out of date: ', ...[this.card().title].flat()],
      ['To check the pods now, run ', botCommand('secret status'), ' with the secret’s name.'],
    ];
    await this.#reply(
      { state: 'warning', title: 'Couldn’t finish watching the pods', lines },
      'was not watched',
    );
  }

  async #reply(card: Card, name: string): Promise<void> {
    const { surface, clock, log } = this.#options;
    const { messageRef, predecessors } = this.#journal.entry;
    if (messageRef === undefined) return;
    // After a pause of this process, the timer that aborts the call may not have fired yet.
    this.#journal.assertHeld();
    const author = predecessors === undefined ? this.#journal.id : `${this.#journal.id}+${predecessors}`;
    const reply = (): Promise<void> => surface.reply(messageRef, card, this.#run.call, `${author} ${name}`);
    await retryWhileUnavailable(clock, this.#run.call, reply).catch((error: unknown) => {
      if (this.#run.call.signal.aborted) throw this.#run.call.signal.reason as Error;
      log.warn({ ...this.#run.logFields(), reason: describeUnknown(error) }, 'reply not shown');
    });
  }

  #showFirst(): Promise<void> {
    if (this.#journal.entry.messageRef !== undefined) {
      // This operation reuses the message of a finished one.
      if (this.#journal.entry.takenOver === 0) this.showProgress();
      return Promise.resolve();
    }
    const showing = showFirstCard(this.#cardOptions(), this.#journal, this.card(), this.#run.call);
    // Show any progress made while the card was being posted.
    return showing.then(() => this.showProgress());
  }

  /**
   * Schedules an update of the card. All changes in one turn of the event loop share one update, because rebuilding
   * the card for each of a thousand ExternalSecrets would take seconds.
   */
  showProgress(): void {
    if (this.#isDrawScheduled) return;
    this.#isDrawScheduled = true;
    const draw = (): void => {
      this.#isDrawScheduled = false;
      this.#draw().catch(() => undefined);
    };
    if (this.#drawPauseMs > 0)
      this.#options.clock.sleep(this.#drawPauseMs, this.#run.call.signal).then(draw, draw);
    // undici sends a request in the next turn. Waiting one more builds the card while that request is on its way.
    else setImmediate(() => setImmediate(draw));
  }

  async #draw(): Promise<void> {
    const { messageRef, phase } = this.#journal.entry;
    if (messageRef === undefined || phase !== 'working' || this.#run.call.signal.aborted) return;
    const reopen = this.#reopens;
    this.#reopens = false;
    const card = this.card();
    const state = card.isMilestone === true ? 'milestone' : card.state;
    const isUrgent = state !== 'working' && state !== this.#drawnState;
    const change = { ...this.#onlyWhileHeld(), final: false, reopen, isUrgent };
    this.#drawnState = state;
    this.#drawPauseMs = pauseAfter(card);
    await this.#options.surface.update(messageRef, card, change, this.#run.call);
  }

  /**
   * Returns the callbacks that keep this pod's queued Slack edits from overwriting those of a pod that has taken
   * over. An unsent edit is dropped. After one that was already sent, the final card is restored.
   */
  #onlyWhileHeld(): EditFence {
    return {
      isStillWanted: () => this.#journal.isHeld || this.#journal.removed,
      onOutdated: () => void this.#restoreLastCard().catch(() => undefined),
    };
  }

  /**
   * Shows the final card again after a delayed edit from this pod may have overwritten it.
   *
   * Threat: a pod is paused while it sends an edit, and wakes up after another pod has ended the operation. The card
   * would then say "working" forever. If the other pod is still running the operation, it will edit the card again
   * itself.
   */
  async #restoreLastCard(): Promise<void> {
    const { messageRef } = this.#journal.entry;
    const stored = await this.#journal.readStored(this.#run.shutdownCall);
    if (messageRef === undefined || stored === undefined || stored.phase === 'working') return;
    const operation = this.#options.kinds.find(({ kind }) => kind === stored.kind) ?? this.#operation;
    const state = parseStored(operation.state, stored.state);
    const lasting = stored.fault === undefined ? operation.lastingCard?.(state) : undefined;
    const card =
      lasting === undefined
        ? this.#cardOf(operation, stored, state)
        : { askedBy: stored.actor, requestId: stored.requestId, ...lasting };
    await this.#options.surface.update(messageRef, card, { final: true }, this.#run.shutdownCall);
  }

  /** If `endedBy` is given, the card shows the operation as ended by that error, regardless of the journal. */
  card(endedBy?: OperationStatus['fault']): Card {
    return this.#cardOf(this.#operation, this.#journal.entry, this.#run.state(), endedBy);
  }

  #cardOf(operation: Operation, entry: JournalEntry, state: State, endedBy?: OperationStatus['fault']): Card {
    const fault = endedBy ?? entry.fault;
    const status: OperationStatus = {
      phase: entry.phase === 'working' && endedBy === undefined ? 'working' : 'ended',
      tookMs: entry.tookMs ?? this.#run.elapsedMs(),
      takenOver: entry.takenOver,
      maySee: visibleInView(this.#options, entry),
      requestId: entry.requestId,
      fault,
    };
    const own = operation.card(state, status);
    const explained =
      status.phase === 'ended'
        ? withTimes(this.#options.rollback?.explainOn(own, operation.kind, state) ?? own)
        : own;
    const notes = notesOf(operation, entry, state, own);
    const card = {
      askedBy: entry.actor,
      requestId: entry.requestId,
      ...withRequestNotes(explained, notes),
    };
    if (operation.spansMounts === true) return card;
    return cardInView(this.#options.fleet, entry.view, card, fault?.code);
  }

  #cardOptions(): CardOptions {
    return { ...this.#options, id: this.#journal.id, fields: this.#run.logFields() };
  }
}
