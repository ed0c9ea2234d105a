/** The interface for requesting values from a person through the one-time page. */

import type { Call } from '../../core/async/call.ts';
import type { LinkState } from '../../core/link-state.ts';
import type { Actor, KeyName } from '../../core/names/names.ts';
import type { ViewName } from '../../core/ports/fleet.ts';
import type { ReplyTarget } from '../../core/ports/surface.ts';
import type { SecretValues } from '../../core/ports/vault.ts';
import type { ConfirmedFindings } from '../../engine/gate.ts';

/** Asks a person for values through a one-time page. */
export interface ValueRequests {
  /**
   * Stores the request where all bot pods can read it, and creates the link to its page. The link is a credential:
   * show it only to that person, and never store it. Not safe to repeat: each call creates another link.
   */
  ask(request: ValueRequest, call: Call): Promise<ValueLink>;
  /** Looks up a link by its ID. A link without a usable record counts as expired, because its page won't open. */
  stateOf(linkId: string, call: Call): Promise<LinkState>;
}

export interface ValueRequest {
  /** Selects the handler of the values. */
  readonly kind: string;
  readonly subject: ValueSubject;
  /** The requested keys, in the order in which the page shows them. */
  readonly fields: readonly KeyName[];
  readonly actor: Actor;
  /** Where to show the card of the operation that writes the values. */
  readonly replyTo: ReplyTarget;
  readonly requestId: string;
  readonly answers?: ConfirmedFindings | undefined;
  /** For the handler. Plain data, never a value. */
  readonly state: Readonly<Record<string, unknown>>;
  /** The Vault mount that the values are written to, with its clusters (default: the main mount). */
  readonly view?: ViewName | undefined;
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
  /** If present, the page asks when each value expires, starting with this date. It may be empty. */
  readonly expires?: string | undefined;
}

export interface ValueLink {
  /** Names the link's record. Unlike the URL, it is not a credential. */
  readonly id: string;
  readonly url: string;
  /** ISO 8601 */
  readonly expires: string;
  /** A code that both the card and the page show, so that the person can check that the page is genuine. */
  readonly check: string;
}

export interface EnteredValues {
  readonly request: ValueRequest;
  readonly values: SecretValues;
  /** The expiry dates. A date is undefined if its field was left empty, and a key is missing if it had no field. */
  readonly expiries?: ReadonlyMap<KeyName, string | undefined>;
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
  /** Set if the values were refused for a reason that passes, so that the link is worth keeping. */
  readonly canRetry?: boolean;
}

/**
 * Handles the values for one kind of request, at most once per request ID. If it throws a `ChatelaineError`, the page
 * shows that error.
 */
export type ValueHandler = (entered: EnteredValues, call: Call) => Promise<ValueOutcome>;

/**
 * The ID of the operation that writes the entered values. The request's own ID is already in use: its journal
 * finished when the link was created, and is kept so that the same request doesn't run twice.
 */
export function writeOperationId({ requestId }: Pick<ValueRequest, 'requestId'>): string {
  return `${requestId}b`;
}
