/** Receives signed webhook deliveries from the Git host. */

import { createHmac, timingSafeEqual } from 'node:crypto';
import { LRUCache } from 'lru-cache';
import { z } from 'zod';
import type { Clock } from '../../../core/clock.ts';
import type { Log } from '../../../core/log.ts';
import type { RepositoryName } from '../../../core/names/git.ts';
import type { GitHostKind, WebhookReceiver } from '../../../core/ports/git-host.ts';
import { parseJsonBody } from '../http.ts';

export interface ReceiverOptions {
  readonly host: Delivery['host'];
  readonly repository: RepositoryName;
  /** Read for every delivery, so that the secret can be rotated without a restart. */
  readonly secret: () => string;
  readonly clock: Clock;
  readonly log: Log;
  /** Called for each event about a pull request in this repository. */
  readonly onProposal: (number: number) => void;
}

/** A webhook request. `body` holds the exact bytes that were signed. */
export interface Delivery {
  readonly host: GitHostKind;
  /** Keyed by lowercase header name. */
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly body: Uint8Array;
}

/**
 * How long delivery IDs are remembered. Hosts retry unacknowledged deliveries for a while, and users can redeliver
 * them manually even later.
 */
const deliveryMemoryMs = 24 * 60 * 60_000;

/** The minimum time between log lines about rejected deliveries. Threat: an outsider flooding the log. */
const minLogIntervalMs = 60_000;

/** Accepts each correctly signed delivery once, and reports the pull request that it concerns. */
export function createWebhookReceiver(options: ReceiverOptions): WebhookReceiver {
  const { clock, log } = options;
  const perf = { now: () => clock.monotonic() };
  const accepted = new LRUCache<string, true>({ max: 10_000, ttl: deliveryMemoryMs, perf });
  let refused = { count: 0, loggedAt: Number.NEGATIVE_INFINITY };

  function logRefusal(reason: string): void {
    const { count, loggedAt } = refused;
    refused = { count: count + 1, loggedAt };
    if (clock.monotonic() - loggedAt < minLogIntervalMs) return;
    log.warn({ reason, count: refused.count }, 'webhook refused');
    refused = { count: 0, loggedAt: clock.monotonic() };
  }

  return {
    receive(headers, body) {
      const verdict = verifyDelivery({ host: options.host, headers, body }, options.secret(), (id) =>
        accepted.has(id),
      );
      if (verdict.state === 'refused') logRefusal(verdict.why);
      if (verdict.state !== 'taken') return verdict.state;
      accepted.set(verdict.id, true);
      const read = Body.safeParse(parseJsonBody(Buffer.from(body).toString('utf8')).body).data;
      log.debug(
        { kind: verdict.event, outcome: read === undefined ? 'unreadable' : 'taken' },
        'webhook accepted',
      );
      if (read === undefined) return 'unreadable';
      const { repository, pull_request: proposal } = read;
      const isOurs = repository?.full_name.toLowerCase() === options.repository.toLowerCase();
      if (isOurs && proposal !== undefined) options.onProposal(proposal.number);
      return 'taken';
    },
  };
}

export type Verdict =
  | { readonly state: 'taken'; readonly id: string; readonly event: string }
  /** A correctly signed duplicate. Hosts resend deliveries that weren't acknowledged in time. */
  | { readonly state: 'again'; readonly id: string }
  | { readonly state: 'refused'; readonly why: string };

const headerNames = {
  github: {
    signature: 'x-hub-signature-256',
    prefix: 'sha256=',
    id: 'x-github-delivery',
    event: 'x-github-event',
  },
  gitea: { signature: 'x-gitea-signature', prefix: '', id: 'x-gitea-delivery', event: 'x-gitea-event' },
} as const;

/**
 * Checks that a delivery is signed with the secret (HMAC SHA-256, compared in constant time) and is not a duplicate.
 * The caller remembers accepted IDs and reports them through `accepted`.
 *
 * The ID is not signed, so anyone who can replay a delivery can change its ID. A delivery is therefore only a prompt
 * to query the host, and its content is never trusted.
 */
export function verifyDelivery(
  delivery: Delivery,
  secret: string,
  accepted: (id: string) => boolean,
): Verdict {
  const why = signatureProblem(delivery, secret);
  if (why !== undefined) return { state: 'refused', why };
  const { host, headers } = delivery;
  const id = headers[headerNames[host].id] ?? '';
  const event = headers[headerNames[host].event] ?? '';
  if (!/^[A-Za-z0-9-]{8,64}$/.test(id) || !/^[a-z0-9_]{1,40}$/.test(event)) {
    return { state: 'refused', why: 'the delivery ID or event header is missing' };
  }
  return accepted(id) ? { state: 'again', id } : { state: 'taken', id, event };
}

export const minSecretLength = 16;

function signatureProblem({ host, headers, body }: Delivery, secret: string): string | undefined {
  if (secret.length < minSecretLength)
    return `no secret of at least ${minSecretLength} characters is configured`;
  const { signature, prefix } = headerNames[host];
  const given = headers[signature] ?? '';
  const digest = given.slice(prefix.length);
  if (!given.startsWith(prefix) || !/^[0-9a-f]{64}$/.test(digest)) return 'the signature is missing';
  const expected = createHmac('sha256', secret).update(body).digest();
  return timingSafeEqual(Buffer.from(digest, 'hex'), expected) ? undefined : 'the signature is invalid';
}

const Body = z.object({
  repository: z.object({ full_name: z.string() }).optional(),
  pull_request: z.object({ number: z.int() }).optional(),
});
