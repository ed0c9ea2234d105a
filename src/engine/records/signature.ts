/** Defines how records are signed. The threat that signatures address is described in records.ts. */

import { createHmac, timingSafeEqual } from 'node:crypto';
import type { Actor } from '../../core/names/names.ts';
import type { Lease, NewLease } from '../../core/ports/leases.ts';

/** The owners of signing keys, most trusted first. */
export const signers = ['bot', 'terminal', 'agent'] as const;

export type Signer = (typeof signers)[number];

/**
 * The signers other than the bot: the CLI (`terminal`) and a coding agent (`agent`). Each may only sign requests that
 * it makes under its own name.
 */
export type TerminalSigner = Exclude<Signer, 'bot'>;

/**
 * Whether a request's actor is the signer. Threat: a stolen terminal key signs a request in the name of a Slack user.
 */
export function isFromTerminal({ actor }: { readonly actor: Actor }, signer: TerminalSigner): boolean {
  return actor.surface === 'terminal' && actor.id === signer;
}

/**
 * The secret keys of each signer. In each list the first key signs and all keys verify, so that keys can be rotated.
 * A process has its own keys and those of less trusted signers, but no others.
 */
export type SigningKeys = Readonly<Record<Signer, readonly string[]>>;

/**
 * Returns the text that a signature covers. It includes the Lease's uid, so that nobody can reuse the signature in a
 * later Lease with the same name.
 *
 * A new Lease has no uid until the API server has created it. Its first signature therefore covers `renewTime`
 * instead, and is only valid in a Lease created at about that time. The next save covers the uid.
 */
export function signedText(kind: string, lease: NewLease, uid: string | undefined, text: string): string {
  const { name, renewTime } = lease;
  // JSON escapes line breaks, so the first line can't run into the text.
  return `${JSON.stringify(uid === undefined ? [kind, name, 'created', renewTime] : [kind, name, uid])}\n${text}`;
}

/** Allows for the difference between the clocks of the bot and the API server. */
const maxCreationSkewMs = 10 * 60_000;

export function isNewlyCreated({ createdAt, renewTime }: Lease): boolean {
  return Math.abs(Date.parse(createdAt) - Date.parse(renewTime)) <= maxCreationSkewMs;
}

export function signature(key: string, text: string): string {
  return createHmac('sha256', key).update(text).digest('base64url');
}

export function isEqualInConstantTime(a: string, b: string): boolean {
  const [left, right] = [Buffer.from(a), Buffer.from(b)];
  return left.length === right.length && timingSafeEqual(left, right);
}
