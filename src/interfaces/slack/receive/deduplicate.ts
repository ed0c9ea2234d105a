/** Recognises requests that Slack delivers more than once. */

import { createHash } from 'node:crypto';
import { LRUCache } from 'lru-cache';
import type { Clock } from '../../../core/clock.ts';

export interface SeenRequests {
  /** Returns true only the first time. */
  markSeen(id: string): boolean;
}

/**
 * How long a delivery is remembered. That is longer than Slack keeps redelivering, and longer than a signed request
 * stays valid (five minutes either side of its timestamp).
 */
const deliveryMemoryMs = 15 * 60_000;

/** Recognises repeated deliveries: Slack may repeat a request, and a signed one can be replayed. */
export function createSeenRequests(clock: Clock): SeenRequests {
  const seen = new LRUCache<string, true>({
    max: 20_000,
    ttl: deliveryMemoryMs,
    ttlResolution: 0,
    perf: { now: () => clock.monotonic() },
  });
  return {
    markSeen(id) {
      if (seen.has(id)) return false;
      seen.set(id, true);
      return true;
    },
  };
}

/**
 * Creates an ID that is the same for every delivery of one action, in every bot pod. The ID is stored in journals, so
 * it is a hash of Slack's trigger ID: anyone who had the trigger ID itself could open a modal.
 */
export function createDeliveryId(trigger: string, user: string, team = ''): string {
  return createHash('sha256')
    .update(JSON.stringify([trigger, team, user]))
    .digest('hex');
}
