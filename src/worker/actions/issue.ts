/** Creates a credential like the stored one, and stores it once it works. */

import { issueReceipt, receiptKey } from '../../core/ports/issuer-job.ts';
import { hasReason, WorkerError } from '../error.ts';
import { credentialIn, isSameSecret, withCredential } from '../issuers/credentials.ts';
import type { IssuerCredential, ListedKey, NewCredential } from '../issuers/issuer.ts';
import { belongsToEntry, issuedName, issuedOrigin, vaultTagOf } from '../issuers/names.ts';
import { type ReadVersion, readVersion, writeVersion } from '../versions.ts';
import {
  type IssuerTask,
  readCurrentVersion,
  requireCredential,
  requireOwnKey,
  takesEffect,
} from './task.ts';

/** A key is stored within this time of being named, or never. A revocation relies on that to remove leftovers. */
const storeWithinMs = 60_000;

export async function checkIssue(task: IssuerTask): Promise<void> {
  const { state } = await findModel(task, await readCurrentVersion(task));
  // A rotation can replace a key that has expired, but a check has to report it.
  if (state !== 'active') throw new WorkerError('stored-invalid');
}

export async function issueKey(task: IssuerTask): Promise<void> {
  const { issuer, entry, clock } = task;
  const stored = await readCurrentVersion({ ...task, current: undefined });
  if (stored.version !== task.current) return confirmEarlierAttempt(task, stored);
  const model = await findModel(task, stored);
  const origin = {
    vaultTag: issuedOrigin(entry, model)?.vaultTag ?? vaultTagOf(stored),
    version: stored.version + 1,
    createdAt: clock.now(),
  };
  const created = await issuer.create(issuedName(entry, origin), model.id);
  try {
    await store(task, stored, created, origin.createdAt + storeWithinMs);
  } catch (error) {
    // Only this process has the secret, unless Vault may have it. If the deletion fails, a later run removes the key.
    if (!hasReason(error, 'write-unanswered')) await issuer.delete(created.id).catch(() => undefined);
    throw error;
  }
  // Without the receipt, the bot waits for the exit code.
  await task.metadata
    .patch({ [receiptKey]: issueReceipt(entry.secretKey, origin.version) })
    .catch(() => undefined);
}

/** Returns the key whose permissions are copied. It may have expired. */
async function findModel(task: IssuerTask, stored: ReadVersion): Promise<ListedKey> {
  const keys = await task.issuer.list();
  const credential = requireCredential(task, stored);
  const model = findDeactivatedKey(task, keys, credential) ?? (await requireOwnKey(task, keys, credential));
  // A rotation must not turn a temporary credential into a permanent one.
  if (model.hasExpiry === true && task.entry.lifetimeMs === undefined)
    throw new WorkerError('lifetime-required');
  if (task.action === 'check' && model.state === 'active' && !(await task.issuer.works(credential)))
    throw new WorkerError('stored-invalid');
  return model;
}

/** The secret of such a key can't be checked. A false ID gains nothing if all of the identity's keys are alike. */
function findDeactivatedKey(
  { issuer, entry }: IssuerTask,
  keys: readonly ListedKey[],
  { id }: IssuerCredential,
): ListedKey | undefined {
  if (issuer.sharesPermissions !== true) return undefined;
  return keys.find((key) => key.id === id && key.state !== 'active' && belongsToEntry(entry, key));
}

async function store(
  task: IssuerTask,
  stored: ReadVersion,
  created: NewCredential,
  deadline: number,
): Promise<void> {
  const { issuer, vault, entry, clock } = task;
  const usableAt = clock.monotonic() + (issuer.propagationMs ?? 0);
  const isUsable = async (): Promise<boolean> => clock.monotonic() >= usableAt && issuer.works(created);
  if (!(await takesEffect(task, isUsable))) throw new WorkerError('new-invalid');
  if (clock.now() > deadline) throw new WorkerError('issuer-unreachable');
  const result = await writeVersion(
    vault,
    { ...entry, current: stored.version },
    withCredential(stored.data, entry, created),
  );
  if (result === 'written') return;
  // A proxy that repeats the write makes it conflict with itself.
  const winner =
    result === 'conflict' && (await readVersion(vault, entry, stored.version + 1).catch(() => undefined));
  if (!winner) throw new WorkerError('write-unanswered');
  const credential = credentialIn(winner.data, entry);
  if (credential === undefined || !isSameSecret(credential.secret, created.secret))
    throw new WorkerError('conflict');
}

/** Succeeds if an earlier pod wrote the requested version, and died before it could say so. */
async function confirmEarlierAttempt(task: IssuerTask, stored: ReadVersion): Promise<void> {
  if (stored.version - 1 !== task.current) throw new WorkerError('conflict');
  const key = await findModel(task, stored).catch((error: unknown) => {
    const isForeign = hasReason(error, 'stored-invalid', 'wrong-identity', 'lifetime-required');
    throw new WorkerError(isForeign ? 'conflict' : 'write-unanswered');
  });
  if (key.state !== 'active' || issuedOrigin(task.entry, key)?.version !== stored.version)
    throw new WorkerError('conflict');
}
