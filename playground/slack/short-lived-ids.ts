/** Tracks the short-lived response URLs and trigger IDs that the mock Slack issues. */

import { randomBytes } from 'node:crypto';

/** The user action that a response_url or trigger ID was issued for. */
export interface Origin {
  readonly user: string;
  readonly channel: string;
  /** The message whose button was clicked. `replace_original` and `delete_original` refer to it. */
  readonly message?: string;
  /** The command as the user typed it. Slack shows it in the channel if the response is `in_channel`. */
  readonly typed?: string;
}

interface Handed {
  readonly origin: Origin;
  readonly until: number;
  uses: number;
}

export type Exchange = { readonly origin: Origin } | { readonly refused: 'expired' | 'used' | 'unknown' };

const responseUses = 5;
const responseMs = 30 * 60_000;
const triggerMs = 3000;

/**
 * A response_url allows 5 uses in 30 minutes, and a trigger ID one use in 3 seconds. A `scale` below 1 shortens both.
 */
export class Handouts {
  readonly #handed = new Map<string, Handed>();
  readonly #scale: number;

  constructor(scale: number) {
    this.#scale = scale;
  }

  /** Issues a response_url, as a path relative to the mock's URL. */
  responseUrl(kind: 'commands' | 'actions', team: string, origin: Origin): string {
    const path = `/${kind}/${team}/${Date.now()}/${randomBytes(12).toString('base64url')}`;
    this.#hand(path, origin, responseMs);
    return path;
  }

  triggerId(origin: Origin): string {
    const id = `${Date.now()}.${randomBytes(4).readUInt32BE()}.${randomBytes(16).toString('hex')}`;
    this.#hand(id, origin, triggerMs);
    return id;
  }

  useResponseUrl(path: string): Exchange {
    return this.#use(path, responseUses);
  }

  useTrigger(id: string): Exchange {
    return this.#use(id, 1);
  }

  #hand(key: string, origin: Origin, lifeMs: number): void {
    this.#handed.set(key, { origin, until: performance.now() + lifeMs * this.#scale, uses: 0 });
  }

  #use(key: string, most: number): Exchange {
    const handed = this.#handed.get(key);
    if (handed === undefined) return { refused: 'unknown' };
    if (handed.uses >= most) return { refused: 'used' };
    if (performance.now() > handed.until) return { refused: 'expired' };
    handed.uses += 1;
    return { origin: handed.origin };
  }
}
