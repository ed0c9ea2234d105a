/** Changes custom_metadata without losing a concurrent change: with check-and-set, or else under a lock. */

import { backoff } from '../../../core/async/backoff.ts';
import type { Call } from '../../../core/async/call.ts';
import { ChatelaineError } from '../../../core/errors.ts';
import type { VaultPath } from '../../../core/names/names.ts';
import type { ShortLock } from '../../../core/ports/leases.ts';
import type { MetadataChange, MetadataPatch } from '../../../core/ports/vault.ts';
import { isApplied, isRefusedWith, missingError, type RequestInfo, responseError } from './errors.ts';
import { describeRequest, getVersionedMetadata, type Kv } from './read.ts';
import { apiPath } from './request.ts';

export interface LockingKv extends Kv {
  readonly random: () => number;
  /** Keeps other bot pods and CLIs from changing a path's metadata. */
  readonly lock: ShortLock;
}

interface Update {
  readonly kv: LockingKv;
  readonly path: VaultPath;
  readonly change: MetadataChange;
  readonly info: RequestInfo;
}

type Reply = 'saved' | 'cas-refused' | 'cas-denied';

/** Throws vault-missing, vault-conflict. Safe to repeat. */
export async function annotate(
  kv: LockingKv,
  path: VaultPath,
  change: MetadataChange,
  call: Call,
): Promise<void> {
  const info = describeRequest(kv, 'metadata', path, {
    activity: `updating the metadata of ${kv.mount}/${path}`,
    capability: 'patch',
    writes: true,
    isRepeatable: true,
  });
  const update = { kv, path, change, info };
  if (kv.hasMetadataCas !== false && (await writeWithCas(update, call))) return;
  await kv.lock(path, call, (locked) => writeLocked(update, locked));
}

const maxAttempts = 20;

const conflictBackoff = { initialMs: 5, maxMs: 200, jitter: [0.5, 1.5] } as const;

/** Returns false if the server has no `metadata_cas`, or the policy doesn't allow that parameter. */
async function writeWithCas(update: Update, call: Call): Promise<boolean> {
  const { kv, path, change, info } = update;
  if (kv.hasMetadataCas === true && typeof change !== 'function') {
    // This patch depends on nothing, and Vault counts it, so that other writers notice it. Only a mount or a path with
    // `metadata_cas_required` refuses it.
    if ((await send(update, change, undefined, call)) === 'saved') return true;
  }
  for (let attempt = 0; attempt < maxAttempts; attempt += 1) {
    const { metadata, cas } = await getVersionedMetadata(kv, path, call);
    if (cas === undefined) return false;
    const reply = await send(update, typeof change === 'function' ? change(metadata) : change, cas, call);
    if (reply !== 'cas-refused') return reply === 'saved';
    await kv.clock.sleep(backoff(conflictBackoff, attempt, kv.random), call.signal);
  }
  throw metadataConflictError(info);
}

async function writeLocked(update: Update, call: Call): Promise<void> {
  const { kv, path, change, info } = update;
  const patch =
    typeof change === 'function' ? change((await getVersionedMetadata(kv, path, call)).metadata) : change;
  if ((await send(update, patch, undefined, call)) !== 'saved') throw metadataCasDeniedError(info);
}

/** An empty patch counts as saved. */
async function send(
  { kv, path, info }: Update,
  patch: MetadataPatch,
  cas: number | undefined,
  call: Call,
): Promise<Reply> {
  if (Object.keys(patch).length === 0) return 'saved';
  const json = { custom_metadata: patch, ...(cas !== undefined && { metadata_cas: cas }) };
  const request = { method: 'PATCH', path: apiPath(kv.mount, 'metadata', path), json } as const;
  const response = await kv.send(info, request, call);
  if (isApplied(info, response)) return 'saved';
  if (response.status === 403 && cas !== undefined) return 'cas-denied';
  if (isRefusedWith(response, 'metadata check-and-set parameter')) return 'cas-refused';
  if (response.status === 404) throw missingError(info, `${kv.mount}/${path}`);
  if (isRefusedWith(response, 'custom_metadata validation failed')) throw invalidMetadataError(info);
  throw responseError(info, response);
}

function metadataConflictError({ activity }: RequestInfo): ChatelaineError {
  return new ChatelaineError({
    code: 'vault-conflict',
    activity,
    problem: 'another client keeps changing the metadata',
    state: 'The metadata was not changed.',
    next: 'Try again.',
    status: 400,
  });
}

function metadataCasDeniedError({ activity, path }: RequestInfo): ChatelaineError {
  return new ChatelaineError({
    code: 'vault-denied',
    activity,
    problem: `${path} requires \`metadata_cas\`, but the bot’s policy doesn’t allow that parameter`,
    state: 'The metadata was not changed.',
    next: 'Add it to the policy’s `allowed_parameters`, as shown in manifests/vault/chatelaine.hcl.',
    status: 403,
  });
}

function invalidMetadataError({ activity }: RequestInfo): ChatelaineError {
  return new ChatelaineError({
    code: 'vault-unexpected',
    activity,
    problem:
      'the custom metadata exceeds Vault’s limits (at most 64 keys, with up to 512 bytes of printable text per value)',
    state: 'The metadata was not changed.',
    next: 'Change fewer keys at once, or split the secret into several paths.',
    status: 400,
  });
}
