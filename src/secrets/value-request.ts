/** Carries the values that a person enters on the one-time page to the operation that writes them. */

import type { Call } from '../core/call.ts';
import type { Card } from '../core/card.ts';
import { plainText } from '../core/card.ts';
import type { ChatelaineError } from '../core/errors.ts';
import { isKnownError } from '../core/errors.ts';
import { isHandover } from '../core/interruption.ts';
import type { Actor, PropertyName } from '../core/names.ts';
import type { ReplyTarget } from '../ports/surface.ts';
import type { SecretValues } from '../ports/vault.ts';
import type { WriteProgress } from './write.ts';

/** Asks a person for values by a one-time page. */
export interface ValueRequests {
  /**
   * Stores the request for all replicas, and creates the link to its page. The link is a credential: show it
   * only to that person, and store it nowhere. Not safe to repeat: each call creates another link.
   */
  ask(request: ValueRequest, call: Call): Promise<ValueLink>;
}

export interface ValueRequest {
  /** Selects the handler of the values. */
  readonly kind: string;
  readonly subject: ValueSubject;
  /** The requested properties, in the order of the page. */
  readonly fields: readonly PropertyName[];
  readonly actor: Actor;
  /** Where the operation that the values start shows its card. */
  readonly replyTo: ReplyTarget;
  readonly requestId: string;
  /** For the handler. Plain data, never a value. */
  readonly state: Readonly<Record<string, unknown>>;
}

/** What the page says about the request. */
export interface ValueSubject {
  /** `api-key of media/jellyfin` */
  readonly what: string;
  /** `kv/media/jellyfin` */
  readonly where: string;
  /** git: an encrypted file. Vault by default. */
  readonly into?: 'vault' | 'git';
  readonly fields: readonly { readonly label: string; readonly value: string }[];
  /** What the person should know before they enter a value. */
  readonly warnings: readonly string[];
}

export interface ValueLink {
  readonly url: string;
  /** ISO 8601 */
  readonly expires: string;
  /** The page shows it too. If both are the same, the page is ours. */
  readonly check: string;
}

export interface EnteredValues {
  readonly request: ValueRequest;
  readonly values: SecretValues;
}

/** How the write went, for the page; the card reports the rest. Must not contain any part of a value. */
export interface ValueOutcome {
  /** unknown: it may have been written, or not. */
  readonly state: 'written' | 'refused' | 'unknown';
  readonly title: string;
  readonly lines: readonly string[];
}

/** Handles the values of one kind of request, at most once for each. The page shows its coded errors. */
export type ValueHandler = (entered: EnteredValues, call: Call) => Promise<ValueOutcome>;

/**
 * The id of the operation that writes what was entered. The request's own id is taken: its journal ended with
 * the link, and is kept so that the same request doesn't run twice.
 */
export function writingId({ requestId }: Pick<ValueRequest, 'requestId'>): string {
  return `${requestId}b`;
}

/** Only for the person who is asked. */
export function valueLinkCard(subject: ValueSubject, { url, expires, check }: ValueLink): Card {
  return {
    state: 'info',
    title: `Enter ${subject.what}`,
    fields: [{ label: 'Written to', value: subject.where }, ...subject.fields],
    lines: [
      [
        'Enter it on the one-time page, which is for you alone and works once, until ',
        { time: expires },
        '.',
      ],
      [
        'The page shows the code ',
        { code: check },
        '. If it shows another one or none, it isn’t ours: close it.',
      ],
      ...subject.warnings,
      'Nothing changed yet. Never paste the value here.',
    ],
    links: [{ label: 'Open the one-time page', url }],
  };
}

export type WriteResult =
  | { readonly state: 'written'; readonly version: number }
  | { readonly state: 'unknown' }
  | { readonly state: 'refused'; readonly fault: ChatelaineError };

/** The result of a write that threw `error`. */
export function failedWriteResult({ state }: WriteProgress, error: unknown): WriteResult {
  return isKnownError(error) && !isHandover(error) && state === 'waiting'
    ? { state: 'refused', fault: error }
    : { state: 'unknown' };
}

interface PendingEntry {
  readonly values: SecretValues;
  readonly resolve: (result: WriteResult) => void;
}

/**
 * Entered values that an operation hasn't written yet, by the operation's id. They exist only in this
 * process: a replica that takes over the operation finds none, and reports that.
 */
export class PendingValues {
  readonly #entries = new Map<string, PendingEntry>();

  /** Resolves when the write has finished. */
  add(id: string, values: SecretValues): Promise<WriteResult> {
    return new Promise((resolve) => this.#entries.set(id, { values, resolve }));
  }

  get(id: string): SecretValues | undefined {
    return this.#entries.get(id)?.values;
  }

  /** Reports the result of the write, and drops the values. */
  finish(id: string, result: WriteResult): void {
    this.#entries.get(id)?.resolve(result);
    this.drop(id);
  }

  drop(id: string): void {
    this.#entries.delete(id);
  }
}

/** A request whose values were entered, for the page. */
export interface AnsweredRequest {
  /** `api-key of media/jellyfin` */
  readonly subject: string;
  /** `media/jellyfin` */
  readonly target: string;
  readonly request: ValueRequest;
}

/** What the page says once the write has finished. */
export function outcomeOfWrite(result: WriteResult, answered: AnsweredRequest): ValueOutcome {
  if (result.state === 'refused') return refusedOutcome(result.fault);
  return result.state === 'unknown'
    ? unknownOutcome(answered)
    : writtenOutcome(`${answered.subject} was written as v${result.version}`, answered);
}

/** What the page says if the operation ended without a write, or another replica runs it. */
export function outcomeOfCard(card: Card | undefined, answered: AnsweredRequest): ValueOutcome {
  if (card?.state !== 'failure') return unknownOutcome(answered);
  return { state: 'refused', title: plainText(card.title), lines: (card.lines ?? []).map(plainText) };
}

export function writtenOutcome(title: string, { request }: AnsweredRequest): ValueOutcome {
  const lines = [followUpLine(request), 'You can close this page. It keeps nothing of the value.'];
  return { state: 'written', title, lines };
}

function unknownOutcome({ subject, target, request }: AnsweredRequest): ValueOutcome {
  return {
    state: 'unknown',
    title: `Whether ${subject} was written is not known yet`,
    lines: [followUpLine(request), `If nothing more is said, look at /secret status ${target}.`],
  };
}

function followUpLine({ replyTo }: ValueRequest): string {
  return replyTo['surface'] === 'slack'
    ? 'The card in Slack tells the rest.'
    : 'The rest goes on by itself: /secret status shows how far it came.';
}

/** Rethrows errors without a code. */
export function refusedOutcome(error: unknown): ValueOutcome {
  if (!isKnownError(error)) throw error;
  const { wrong, state, next }: ChatelaineError = error;
  return { state: 'refused', title: `Not written: ${wrong}`, lines: [state, next] };
}
