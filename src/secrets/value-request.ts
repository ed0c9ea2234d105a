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

/** Asks a person for values through a one-time page. */
export interface ValueRequests {
  /**
   * Stores the request where all bot pods can read it, and creates the link to its page. The link is a credential:
   * show it only to that person, and never store it. Not safe to repeat: each call creates another link.
   */
  ask(request: ValueRequest, call: Call): Promise<ValueLink>;
}

export interface ValueRequest {
  /** Selects the handler of the values. */
  readonly kind: string;
  readonly subject: ValueSubject;
  /** The requested keys, in the order in which the page shows them. */
  readonly fields: readonly PropertyName[];
  readonly actor: Actor;
  /** Where to show the card of the operation that writes the values. */
  readonly replyTo: ReplyTarget;
  readonly requestId: string;
  /** For the handler. Plain data, never a value. */
  readonly state: Readonly<Record<string, unknown>>;
}

/** The description of the request that the page shows. */
export interface ValueSubject {
  /** `api-key of media/jellyfin` */
  readonly what: string;
  /** `kv/media/jellyfin` */
  readonly where: string;
  /** The destination: Vault (the default), or an encrypted file in Git. */
  readonly into?: 'vault' | 'git';
  readonly fields: readonly { readonly label: string; readonly value: string }[];
  /** Warnings to show before the person enters a value. */
  readonly warnings: readonly string[];
}

export interface ValueLink {
  readonly url: string;
  /** ISO 8601 */
  readonly expires: string;
  /** A code that both the card and the page show, so that the person can check that the page is genuine. */
  readonly check: string;
}

export interface EnteredValues {
  readonly request: ValueRequest;
  readonly values: SecretValues;
}

/**
 * The outcome of the write, as the page shows it; the card reports the delivery. Must not contain any part of a
 * value.
 */
export interface ValueOutcome {
  /** unknown: the value may or may not have been written. */
  readonly state: 'written' | 'refused' | 'unknown';
  readonly title: string;
  readonly lines: readonly string[];
}

/**
 * Handles the values for one kind of request, at most once per request. If it throws a `ChatelaineError`, the page
 * shows that error.
 */
export type ValueHandler = (entered: EnteredValues, call: Call) => Promise<ValueOutcome>;

/**
 * The ID of the operation that writes the entered values. The request's own ID is already in use: its journal
 * finished when the link was created, and is kept so that the same request doesn't run twice.
 */
export function writingId({ requestId }: Pick<ValueRequest, 'requestId'>): string {
  return `${requestId}b`;
}

/** The card with the one-time link. Show it only to the person who is asked for the value. */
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
 * Holds entered values, by operation ID, until the operation has written them. They exist only in this process: a bot
 * pod that takes over the operation finds no values, and reports that.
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

/** A request whose values were entered, with the names that the page needs to report the outcome. */
export interface AnsweredRequest {
  /** `api-key of media/jellyfin` */
  readonly subject: string;
  /** `media/jellyfin` */
  readonly target: string;
  readonly request: ValueRequest;
}

/** The page's outcome once the write has finished. */
export function outcomeOfWrite(result: WriteResult, answered: AnsweredRequest): ValueOutcome {
  if (result.state === 'refused') return refusedOutcome(result.fault);
  return result.state === 'unknown'
    ? unknownOutcome(answered)
    : writtenOutcome(`${answered.subject} was written as v${result.version}`, answered);
}

/** The page's outcome if the operation ended without a write, or runs in another bot pod. */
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

/** The page's outcome for a `ChatelaineError`. Any other error is rethrown. */
export function refusedOutcome(error: unknown): ValueOutcome {
  if (!isKnownError(error)) throw error;
  const { wrong, state, next }: ChatelaineError = error;
  return { state: 'refused', title: `Not written: ${wrong}`, lines: [state, next] };
}
