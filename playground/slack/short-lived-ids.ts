/** Tracks the short-lived response URLs and trigger IDs that the mock Slack issues. */

import { randomBytes } from 'node:crypto';
import type { SlackClock } from './clock.ts';

/** The user action that a response_url or trigger ID was issued for. */
export interface Origin {
  readonly user: string;
  readonly channel: string;
  /** The message whose button was clicked. `replace_original` and `delete_original` refer to it. */
  readonly message?: string;
  /** The command as the user typed it. Slack shows it in the channel if the response is `in_channel`. */
  readonly typed?: string;
  /** Whether the action happened inside a modal. */
  readonly isInModal?: boolean;
}

interface IssuedId {
  readonly origin: Origin;
  readonly until: number;
  uses: number;
}

export type Redemption = { readonly origin: Origin } | { readonly refused: 'expired' | 'used' | 'unknown' };

const responseUses = 5;
const responseMs = 30 * 60_000;
const triggerMs = 3000;

/**
 * A response_url allows 5 uses in 30 minutes, and a trigger ID one use in 3 seconds. A `scale` below 1 shortens both.
 */
export class ShortLivedIds {
  readonly #issued = new Map<string, IssuedId>();
  readonly #scale: number;
  readonly #clock: SlackClock;

  constructor(scale: number, clock: SlackClock) {
    this.#clock = clock;
    this.#scale = scale;
  }

  /** Issues a response_url, as a path relative to the mock's URL. */
  responseUrl(kind: 'commands' | 'actions', team: string, origin: Origin): string {
    const path = `/${kind}/${team}/${Date.now()}/${randomBytes(12).toString('base64url')}`;
    this.#issue(path, origin, responseMs);
    return path;
  }

  triggerId(origin: Origin): string {
    const id = `${Date.now()}.${randomBytes(4).readUInt32BE()}.${randomBytes(16).toString('hex')}`;
    this.#issue(id, origin, triggerMs);
    return id;
  }

  useResponseUrl(path: string): Redemption {
    return this.#use(path, responseUses);
  }

  useTrigger(id: string): Redemption {
    return this.#use(id, 1);
  }

  #issue(key: string, origin: Origin, lifeMs: number): void {
    this.#issued.set(key, { origin, until: this.#clock.monotonic() + lifeMs * this.#scale, uses: 0 });
  }

  #use(key: string, maxUses: number): Redemption {
    const issued = this.#issued.get(key);
    if (issued === undefined) return { refused: 'unknown' };
    if (issued.uses >= maxUses) return { refused: 'used' };
    if (this.#clock.monotonic() > issued.until) return { refused: 'expired' };
    issued.uses += 1;
    return { origin: issued.origin };
  }
}
