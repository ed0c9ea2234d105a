/** Keeps each incident's Slack message, and the thread of replies under it, up to date. */

import { isDeepStrictEqual } from 'node:util';
import { type Call, within } from '../../core/async/call.ts';
import type { Card } from '../../core/cards/card.ts';
import type { Clock } from '../../core/clock.ts';
import { fallBackOn } from '../../core/errors.ts';
import type { CardChange, MessageRef, ReplyTarget, ThreadedSurface } from '../../core/ports/surface.ts';
import type { RecordKind } from '../../engine/records/records.ts';
import {
  type Entry,
  type Incidents,
  markPublished,
  removeIncident,
  removePublishedEntry,
} from '../../workflows/health/incident.ts';
import { timelineCard } from './cards.ts';

export interface PublishOptions<S extends Incidents> {
  readonly record: Pick<RecordKind<S>, 'name' | 'instance'>;
  readonly surface: ThreadedSurface;
  readonly place: ReplyTarget;
  readonly cards: IncidentCards<S>;
  readonly clock: Clock;
  /** Identifies an incident that several pods publish at once, each with its own number and times. */
  readonly sharedName?: (incident: S['incidents'][number]) => string;
  /** This process, if the next leader should end the alerts that it posts but can't store. */
  readonly unsavedBy?: string;
}

/** The cards of one kind of incident. */
export interface IncidentCards<S extends Incidents> {
  /** Adds facts that must be looked up to a message that is already posted. Undefined if there are none. Throws only the call's abort reason. */
  readonly complete?: (card: Card, incident: S['incidents'][number], call: Call) => Promise<Card | undefined>;
  /** The incident's message. `at` is in milliseconds since 1970. */
  incident(state: S, incident: S['incidents'][number], at: number): Card;
  /** An entry in its thread. Default: `timelineCard`. */
  readonly entry?: (entry: Entry, state: S, at: number) => Card;
  /** Replaces a message when another message covers the same incident. */
  duplicate(incident: S['incidents'][number]): Card;
}

/** The publisher's access to the state. */
export interface IncidentState<S> {
  get(): S;
  update(by: (state: S) => S): void;
  /** Whether this pod is still the one that publishes. */
  isActive(): boolean;
  /** Waits a moment for the current state to be stored. */
  isSavedSoon(signal: AbortSignal): Promise<boolean>;
}

/** Long enough to wait for other posts and for Slack's rate limit. */
const messageTimeoutMs = 70_000;

/**
 * Keeps one message per incident up to date, with its thread. The next call retries anything that failed, so after a
 * Slack outage everything is posted late but in order.
 */
export class IncidentPublisher<S extends Incidents> {
  readonly #options: PublishOptions<S>;
  readonly #state: IncidentState<S>;
  /** The last card of each message, by incident number. */
  readonly #lastCards = new Map<number, string>();
  /** The incidents whose post Slack hasn't confirmed. Their message may exist, with an earlier card. */
  readonly #unconfirmed = new Set<number>();

  /** The name of each post that had to go out before its incident was stored, by the incident's usual name. */
  readonly #unsavedNames = new Map<string, string>();

  constructor(options: PublishOptions<S>, state: IncidentState<S>) {
    this.#options = options;
    this.#state = state;
  }

  /** Posts or updates the message and thread of every incident. Throws slack-unreachable or slack-refused. */
  async publish(signal: AbortSignal): Promise<void> {
    for (const { number } of this.#state.get().incidents) await this.#publishOne(number, signal);
  }

  /**
   * Forgets what each message last showed. Call this while another pod publishes, because that pod may edit the
   * messages.
   */
  forget(): void {
    this.#lastCards.clear();
  }

  /** Edits the incident's message to say that it is a duplicate. Never throws. */
  async markDuplicate(incident: S['incidents'][number], signal: AbortSignal): Promise<void> {
    if (incident.messageRef === undefined) return;
    this.#lastCards.delete(incident.number);
    const card = this.#options.cards.duplicate(incident);
    await this.#change(incident.messageRef, card, { final: true }, signal).catch(() => undefined);
  }

  async #publishOne(number: number, signal: AbortSignal): Promise<void> {
    if (this.#options.place['surface'] === 'none') return this.#dropIfEnded(number, signal);
    await this.#postOnce(number, signal);
    await this.#edit(number, false, signal);
    for (let next = this.#find(number); next?.messageRef !== undefined; next = this.#find(number)) {
      const [entry] = next.entries;
      if (entry === undefined) break;
      const { cards, clock, sharedName } = this.#options;
      const card = cards.entry?.(entry, this.#state.get(), clock.now()) ?? timelineCard(entry, clock.now());
      const position = sharedName === undefined ? entry.at : next.changes - next.entries.length;
      const name = `${this.#nameOf(next)} ${position} ${entry.title}`;
      await this.#reply(next.messageRef, card, name, signal);
      this.#state.update((state) => removePublishedEntry(state, number));
    }
    if (this.#find(number)?.endedAt === undefined) return;
    await this.#edit(number, true, signal);
    this.#lastCards.delete(number);
    this.#state.update((state) => removeIncident(state, number));
  }

  /** Without a Slack channel, there is no message to finish. The alert lacks what `complete` adds, so that becomes a notice. */
  async #dropIfEnded(number: number, signal: AbortSignal): Promise<void> {
    const incident = this.#find(number);
    if (incident?.endedAt === undefined) return;
    const { cards, surface, place } = this.#options;
    const call = { signal, requestId: 'alert' };
    const card = await cards.complete?.(this.#cardOf(incident), incident, call);
    if (card !== undefined) {
      const title = 'An outage is over, but a change may be unfinished';
      await surface.show(place, { ...card, title }, call, this.#nameOf(incident));
    }
    this.#state.update((state) => removeIncident(state, number));
  }

  /** The next leader can't compute the usual name without the stored incident, but it knows this pod and the next number. */
  async #chooseName(number: number, signal: AbortSignal): Promise<void> {
    const { record, unsavedBy } = this.#options;
    const incident = this.#find(number);
    if (unsavedBy === undefined || incident === undefined || incident.messageRef !== undefined) return;
    if (this.#unconfirmed.has(number) || (await this.#state.isSavedSoon(signal))) return;
    const name = messageName(record, unsavedId(number, unsavedBy));
    // Threat: a number is used again after a merge, and the new alert only edits an old message.
    if (!this.#unsavedNames.values().some((each) => each === name))
      this.#unsavedNames.set(this.#nameOf(incident), name);
  }

  async #postOnce(number: number, signal: AbortSignal): Promise<void> {
    await this.#chooseName(number, signal);
    const incident = this.#find(number);
    if (incident === undefined || incident.messageRef !== undefined) return;
    const at = this.#options.clock.now();
    const card = this.#cardOf({ ...incident, publishedAt: new Date(at).toISOString() });
    const { surface, place } = this.#options;
    const isRetry = this.#unconfirmed.has(number);
    this.#unconfirmed.add(number);
    const name = this.#unsavedNames.get(this.#nameOf(incident)) ?? this.#nameOf(incident);
    const messageRef = await this.#withTimeout(signal, (call) => surface.show(place, card, call, name));
    this.#unconfirmed.delete(number);
    const current = this.#find(number);
    if (isDeepStrictEqual(current?.messageRef, messageRef)) return;
    // Another pod posted the message while this one was waiting for Slack.
    if (current?.since !== incident.since || current.messageRef !== undefined)
      return this.markDuplicate({ ...incident, messageRef }, signal);
    if (!isRetry) this.#lastCards.set(number, JSON.stringify(card));
    this.#state.update((state) => markPublished(state, number, messageRef, at));
  }

  /** Skips an entry that Slack refuses, so that it doesn't block the others. */
  async #reply(messageRef: MessageRef, card: Card, name: string, signal: AbortSignal): Promise<void> {
    const { surface } = this.#options;
    await this.#withTimeout(signal, (call) => surface.reply(messageRef, card, call, name)).catch(
      fallBackOn(['slack-refused'], undefined),
    );
  }

  /**
   * Edits the incident's message if its card has changed. If `final` is true, it always edits, and waits until Slack
   * has accepted the edit.
   */
  async #edit(number: number, final: boolean, signal: AbortSignal): Promise<void> {
    const incident = this.#find(number);
    if (incident?.messageRef === undefined) return;
    const basic = this.#cardOf(incident);
    const card =
      (await this.#options.cards.complete?.(basic, incident, { signal, requestId: 'alert' })) ?? basic;
    const text = JSON.stringify(card);
    if (this.#lastCards.get(number) === text && !final) return;
    await this.#change(
      incident.messageRef,
      card,
      { final, isStillWanted: () => this.#isStillActive(number) },
      signal,
    ).catch(fallBackOn(['slack-refused'], undefined));
    this.#lastCards.set(number, text);
  }

  /**
   * Whether a queued edit should still be sent, which is only while this pod publishes. Threat: an edit that is still
   * queued when another pod takes over would show a stale state.
   */
  #isStillActive(number: number): boolean {
    const isActive = this.#state.isActive();
    if (!isActive) this.#lastCards.delete(number);
    return isActive;
  }

  #change(messageRef: MessageRef, card: Card, change: CardChange, signal: AbortSignal): Promise<void> {
    return this.#withTimeout(signal, (call) => this.#options.surface.update(messageRef, card, change, call));
  }

  #withTimeout<T>(signal: AbortSignal, send: (call: Call) => Promise<T>): Promise<T> {
    return within({ signal, requestId: 'alert' }, messageTimeoutMs, 'publishing an incident', send);
  }

  #cardOf(incident: S['incidents'][number]): Card {
    const { clock, cards } = this.#options;
    return cards.incident(this.#state.get(), incident, clock.now());
  }

  /**
   * Returns the name that the incident's Slack message is tagged with. Every pod computes the same name, so the next
   * leader can find the message even if its reference wasn't saved.
   */
  #nameOf(incident: S['incidents'][number]): string {
    const id = this.#options.sharedName?.(incident) ?? `${incident.number} ${incident.since}`;
    return messageName(this.#options.record, id);
  }

  #find(number: number): S['incidents'][number] | undefined {
    return this.#state.get().incidents.find((incident) => incident.number === number);
  }
}

export function messageName({ name, instance }: PublishOptions<Incidents>['record'], id: string): string {
  return `${instance === undefined ? name : `${name}-${instance}`} ${id}`;
}

/** Identifies the message of an incident that the process `owner` posted before it could store it. */
export function unsavedId(number: number, owner: string): string {
  return `${number} unsaved by ${owner}`;
}
