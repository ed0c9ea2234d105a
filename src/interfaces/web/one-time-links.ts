/**
 * Stores the requests behind one-time links.
 *
 * Each request is a Lease, so that every bot pod can find it. The Lease never contains the value. A link's token is
 * 256 random bits, and only its hash is stored. A link works only once across all pods, because the API server
 * accepts only one of two concurrent updates to the Lease.
 */

import { createHash } from 'node:crypto';
import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import type { Clock } from '../../core/clock.ts';
import type { LinkState } from '../../core/link-state.ts';
import { KeyName, StoredActor } from '../../core/names/names.ts';
import { ViewName } from '../../core/ports/fleet.ts';
import { ConfirmedFindings } from '../../engine/gate.ts';
import type { RecordKind, RecordStore, Records, StoredRecord } from '../../engine/records/records.ts';
import { isEqualInConstantTime, isFromTerminal } from '../../engine/records/signature.ts';
import { viewFormats } from '../../engine/view-formats.ts';
import type { ValueRequest, ValueRequests } from '../../keys/values/request.ts';

export interface RequestStoreOptions {
  readonly records: RecordStore;
  readonly clock: Clock;
  readonly randomBytes: (size: number) => Buffer;
  /** The page's public URL: `https://secrets.example.org`. */
  readonly publicUrl: string;
}

export interface RequestStore extends ValueRequests {
  /** Returns undefined for an unknown token. It has no side effects, because a link preview can trigger it. */
  find(token: string, call: Call): Promise<FoundRequest | undefined>;
  /**
   * Marks the link as used. Returns false if it was already used, has expired, or a concurrent request won. In that
   * case the caller must not use the submitted values.
   */
  spend(token: string, call: Call): Promise<boolean>;
  /**
   * Makes a link usable again after its values were refused. Only the caller that spent it may do this. The request gets a
   * new ID, because the old one may have a journal. Returns undefined if the link has expired.
   */
  reopen(token: string, call: Call): Promise<FoundRequest | undefined>;
}

export interface FoundRequest {
  readonly request: ValueRequest;
  readonly check: string;
  readonly expires: string;
  readonly state: LinkState;
}

const linkLifetimeMs = 10 * 60_000;

const StringMap = z.record(z.string(), z.string());

const StoredRequest = z.strictObject({
  hash: z.string(),
  kind: z.string(),
  subject: z.strictObject({
    what: z.string(),
    where: z.string(),
    into: z.enum(['vault', 'git']).optional(),
    fields: z.array(z.strictObject({ label: z.string(), value: z.string() })),
    warnings: z.array(z.string()),
    expires: z.string().max(10).optional(),
  }),
  fields: z.array(KeyName).min(1),
  actor: StoredActor,
  replyTo: StringMap,
  requestId: z.string(),
  state: z.record(z.string(), z.unknown()),
  expires: z.iso.datetime(),
  spent: z.boolean(),
  answers: ConfirmedFindings.optional(),
  view: ViewName.optional(),
});

type StoredRequest = z.infer<typeof StoredRequest>;

export const valueRequests: RecordKind<StoredRequest> = {
  name: 'value-request',
  schema: StoredRequest,
  id: ({ hash }) => requestId(hash),
  formats: viewFormats,
  terminalMaySign: isFromTerminal,
};

/** Creates a store that keeps value requests in Leases in the bot's own namespace. */
export function createRequestStore(options: RequestStoreOptions): RequestStore {
  const { records, clock, randomBytes, publicUrl } = options;
  const requests = records.of(valueRequests);
  const names = createKnownNames(options);

  async function load(token: string, call: Call): Promise<StoredRecord<StoredRequest> | undefined> {
    if (!/^[A-Za-z0-9_-]{43}$/.test(token)) return undefined;
    const hash = hashToken(token);
    const id = requestId(hash);
    if (!(await names.has(`${valueRequests.name}-${id}`, call))) return undefined;
    const stored = await requests.get(call, id);
    if (stored?.record === undefined || !isEqualInConstantTime(stored.record.hash, hash)) return undefined;
    return { ...stored, record: stored.record };
  }

  function describe(token: string, record: StoredRequest): FoundRequest {
    const { hash: _, spent: _spent, expires, ...request } = record;
    return { request, check: checkCode(token), expires, state: linkState(record, clock) };
  }

  return {
    async ask(request, call) {
      await deleteExpired(requests, clock, call).catch(() => undefined);
      const token = randomBytes(32).toString('base64url');
      const hash = hashToken(token);
      const expires = new Date(clock.now() + linkLifetimeMs).toISOString();
      await requests.keep(StoredRequest.parse({ ...request, hash, expires, spent: false }), call);
      return {
        id: requestId(hash),
        url: `${publicUrl.replace(/\/$/, '')}/value/${token}`,
        expires,
        check: checkCode(token),
      };
    },
    async stateOf(linkId, call) {
      const stored = /^[0-9a-f]{32}$/.test(linkId) ? await requests.get(call, linkId) : undefined;
      return stored?.record === undefined ? 'expired' : linkState(stored.record, clock);
    },
    async find(token, call) {
      const found = await load(token, call);
      return found && describe(token, found.record);
    },
    async reopen(token, call) {
      const found = await load(token, call);
      if (found === undefined) return undefined;
      const record = { ...found.record, spent: false, requestId: randomBytes(4).toString('hex') };
      if (linkState(record, clock) !== 'open') return undefined;
      return (await requests.change(found, record, call)) && describe(token, record);
    },
    async spend(token, call) {
      const found = await load(token, call);
      if (found === undefined || linkState(found.record, clock) !== 'open') return false;
      return (await requests.change(found, { ...found.record, spent: true }, call)) !== undefined;
    },
  };
}

export interface KnownNames {
  /** Whether a request with this name exists, or existed recently. */
  has(name: string, call: Call): Promise<boolean>;
}

/** The minimum time between two listings of the Leases. */
const minRefreshIntervalMs = 1_000;

/**
 * Caches the names of existing requests. Threat: if every made-up token caused an API server call, a flood of them
 * would delay users with valid tokens. Unknown names therefore share one listing, at most once a second, and known
 * names need none.
 */
export function createKnownNames({ records, clock }: RequestStoreOptions): KnownNames {
  let known = new Set<string>();
  let refreshedAt = Number.NEGATIVE_INFINITY;
  let refreshing: Promise<void> | undefined;

  async function load(call: Call): Promise<void> {
    await clock.sleep(Math.max(0, refreshedAt + minRefreshIntervalMs - clock.monotonic()), call.signal);
    refreshedAt = clock.monotonic();
    known = new Set((await records.list(valueRequests, call)).map(({ name }) => name));
  }

  return {
    async has(name, call) {
      if (known.has(name)) return true;
      refreshing ??= load(call).finally(() => {
        refreshing = undefined;
      });
      await refreshing;
      return known.has(name);
    },
  };
}

function hashToken(token: string): string {
  return createHash('sha256').update(token).digest('hex');
}

function requestId(hash: string): string {
  return hash.slice(0, 32);
}

/** Used and expired links are kept this long, so that the page can explain why they no longer work. */
const expiredLinkRetentionMs = 60 * 60_000;

async function deleteExpired(requests: Records<StoredRequest>, clock: Clock, call: Call): Promise<void> {
  for (const stored of await requests.list(call)) {
    if (Date.parse(stored.record.expires) + expiredLinkRetentionMs <= clock.now())
      await requests.forget(stored, call);
  }
}

/**
 * Derives a six-character code from the link's token. The Slack message and the page both show the code, so the user
 * can check that the page is genuine. A fake page can't compute the code without the token.
 */
function checkCode(token: string): string {
  const letters = 'ABCDEFGHJKLMNPQRSTUVWXYZ23456789';
  const bytes = createHash('sha256').update(`check of ${token}`).digest();
  const text = [...bytes.subarray(0, 6)].map((byte) => letters[byte % letters.length]).join('');
  return `${text.slice(0, 3)}-${text.slice(3)}`;
}

function linkState({ spent, expires }: StoredRequest, clock: Clock): LinkState {
  if (spent) return 'used';
  return clock.now() >= Date.parse(expires) ? 'expired' : 'open';
}
