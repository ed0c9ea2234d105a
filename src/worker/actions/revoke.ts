/** Disables, deletes or prunes an entry's keys, except the stored one. */

import { workerDeadlineMs } from '../../core/ports/worker.ts';
import { hasReason, WorkerError } from '../error.ts';
import { credentialIn } from '../issuers/credentials.ts';
import type { IssuerCredential, ListedKey } from '../issuers/issuer.ts';
import { issuedOrigin, vaultTagOf } from '../issuers/names.ts';
import type { EntrySettings } from '../issuers/settings.ts';
import { readVersion } from '../versions.ts';
import {
  findEarlierKey,
  type IssuerTask,
  readCurrentVersion,
  requireCredential,
  requireOwnKey,
  takesEffect,
} from './task.ts';

/** What to do about the credential in the request's `version`. */
interface Replaced {
  /** The key to revoke. */
  readonly key?: ListedKey | undefined;
  /** The credential that must no longer work afterwards. */
  readonly credential?: IssuerCredential;
  /** Why it can't be revoked. This is reported after the other keys have been. */
  readonly obstacle?: WorkerError;
}

/** The stored keys by ID, each with the reason why it can't be revoked. */
type InUse = ReadonlyMap<string | undefined, WorkerError>;

export async function revokeKeys(task: IssuerTask): Promise<void> {
  const { issuer } = task;
  // Taken before Vault is read: a key that was already too old to be stored can't appear in a later version.
  const abandonedBefore = task.clock.now() - workerDeadlineMs;
  const credential = requireCredential(task, await readCurrentVersion(task));
  const keys = await issuer.list();
  const stored = await awaitWorkingKey(task, keys, credential);
  const inUse = new Map(
    (await idsOfOtherEntries(task)).map((id) => [id, new WorkerError('shared-credential')]),
  );
  inUse.set(stored.id, new WorkerError('still-in-use'));
  const replaced = await findReplaced(task, keys, inUse).catch(asObstacle);
  const vaultTags = [stored, replaced.key ?? stored].map((key) => issuedOrigin(task.entry, key)?.vaultTag);
  const kept = new Set([...inUse.keys(), ...(await idsNotDue(task))]);
  const targets: ListedKey[] = [];
  for (const key of keys)
    if (
      key === replaced.key ||
      (!kept.has(key.id) && (await isObsolete(task, key, vaultTags, abandonedBefore)))
    )
      targets.push(key);
  await revoke(task, targets);
  await confirmRevoked(task, targets, replaced.credential);
  if (replaced.obstacle) throw replaced.obstacle;
  if (replaced.key?.isPermanent === true && task.action !== 'prune') throw new WorkerError('kept-disabled');
}

async function awaitWorkingKey(
  task: IssuerTask,
  keys: readonly ListedKey[],
  credential: IssuerCredential,
): Promise<ListedKey> {
  const findKey = async (): Promise<ListedKey | undefined> => {
    const key = await requireOwnKey(task, keys, credential).catch((error: unknown) => {
      if (!hasReason(error, 'stored-invalid')) throw error;
    });
    return key?.state === 'active' && (await task.issuer.works(credential)) ? key : undefined;
  };
  let key = await findKey();
  if (key === undefined && task.issuer.propagationMs !== undefined)
    await takesEffect(task, async () => {
      key = await findKey();
      return key !== undefined;
    });
  if (key === undefined) throw new WorkerError('stored-invalid');
  return key;
}

function asObstacle(error: unknown): Replaced {
  if (error instanceof WorkerError) return { obstacle: error };
  throw error;
}

async function findReplaced(task: IssuerTask, keys: readonly ListedKey[], inUse: InUse): Promise<Replaced> {
  if (task.version === undefined) return {};
  const earlier = await readVersion(task.vault, task.entry, task.version);
  if (earlier === undefined) throw new WorkerError('version-unavailable');
  const credential = requireCredential(task, earlier);
  const listed = keys.find(({ id }) => id === credential.id);
  // An earlier pod may have just deleted the key, so that it still works for a moment.
  if (credential.id !== undefined && listed === undefined) return { credential };
  const key = await findEarlierKey(task, keys, credential);
  if (key !== undefined) requireRevocable(task, key, inUse.get(key.id));
  else if (listed && task.action !== 'disable' && !issuedOrigin(task.entry, listed))
    throw new WorkerError('delete-by-hand');
  return { key, credential };
}

function requireRevocable(
  { settings, entry, action, isConfirmed }: IssuerTask,
  key: ListedKey,
  obstacle: WorkerError | undefined,
): void {
  if (obstacle) throw obstacle;
  // The bot has only verified this entry's apps. Those of another entry may still be switching from the same key.
  const isConfigured =
    key.id === entry.initialId &&
    !settings.entries.some(
      (other) =>
        other !== entry &&
        (other.initialId === undefined ? other.identity === key.name : other.initialId === key.id),
    );
  const isOurs = issuedOrigin(entry, key) !== undefined || key.isRetired === true || isConfigured;
  if (!isOurs && isConfirmed !== true) throw new WorkerError('confirmation-required');
  if (action === 'prune' && key.state === 'active') throw new WorkerError('still-in-use');
}

async function isObsolete(
  task: IssuerTask,
  key: ListedKey,
  vaultTags: readonly (string | undefined)[],
  abandonedBefore: number,
): Promise<boolean> {
  const { entry, action, current = 0, version = current } = task;
  const origin = issuedOrigin(entry, key);
  if (origin === undefined || !(await isFromThisVault(task, origin, vaultTags)))
    return key.isRetired === true;
  // Check-and-set keeps a paused worker from storing a key for an existing version. For the next one, only time does.
  if (origin.version > current) return origin.createdAt < abandonedBefore;
  if (action !== 'prune') return true;
  return (key.state !== 'active' && origin.version <= version) || wasNeverStored(task, key, origin.version);
}

async function isFromThisVault(
  { vault, entry }: IssuerTask,
  { vaultTag, version }: { readonly vaultTag: string; readonly version: number },
  known: readonly (string | undefined)[],
): Promise<boolean> {
  if (known.includes(vaultTag)) return true;
  const previous = await readVersion(vault, entry, version - 1);
  return previous !== undefined && vaultTagOf(previous) === vaultTag;
}

/** Vault keeps ten versions by default. */
const maxVersionsRead = 20;

/** After an undo, an old key is also in a version after the one that is pruned, and is deleted when that one is due. */
async function idsNotDue(task: IssuerTask): Promise<readonly (string | undefined)[]> {
  const { action, entry, current = 0, version = current } = task;
  if (action !== 'prune') return [];
  const length = Math.min(current - version - 1, maxVersionsRead);
  return await Promise.all(Array.from({ length }, (_, back) => storedId(task, entry, current - 1 - back)));
}

/** If the key's version can't be read, an app may have the key. */
async function wasNeverStored(task: IssuerTask, key: ListedKey, version: number): Promise<boolean> {
  const id = await storedId(task, task.entry, version);
  return id !== undefined && id !== key.id;
}

/** Several entries may have started with the same hand-made key, which has to work until the last one has moved on. */
function idsOfOtherEntries(task: IssuerTask): Promise<readonly (string | undefined)[]> {
  const { settings, entry } = task;
  const mayShare = ({ identity, initialId }: EntrySettings): boolean =>
    identity === entry.identity || (initialId ?? entry.initialId) !== undefined;
  const others = settings.entries.filter(
    (other) => other !== entry && other.vault === entry.vault && mayShare(other),
  );
  return Promise.all(others.map((other) => storedId(task, other)));
}

async function storedId(
  { vault, issuer }: IssuerTask,
  entry: EntrySettings,
  version?: number,
): Promise<string | undefined> {
  const stored = await readVersion(vault, entry, version);
  const credential = stored && credentialIn(stored.data, entry);
  return credential && (credential.id ?? issuer.identify(credential));
}

async function revoke(task: IssuerTask, targets: readonly ListedKey[]): Promise<void> {
  for (const target of targets) {
    const { id, state } = target;
    await requireNotRestored(task, targets);
    // An undo enables its key before it changes Vault.
    if (
      task.action === 'prune' &&
      (await task.issuer.list()).some((key) => key.id === id && key.state !== state)
    )
      throw new WorkerError('still-in-use');
    if (isToBeDeleted(task, target)) await task.issuer.delete(id);
    else if (state === 'active') await task.issuer.disable(id);
  }
}

function isToBeDeleted({ action }: IssuerTask, { isPermanent }: ListedKey): boolean {
  return action !== 'disable' && isPermanent !== true;
}

/** An issuer may accept a call that has no effect, such as for a key from its configuration file. */
async function confirmRevoked(
  task: IssuerTask,
  targets: readonly ListedKey[],
  replaced: IssuerCredential | undefined,
): Promise<void> {
  const { issuer } = task;
  const remains = ({ id, state }: ListedKey): boolean =>
    targets.some((target) => target.id === id && (isToBeDeleted(task, target) || state === 'active'));
  const isRevoked = async (): Promise<boolean> =>
    !(await issuer.list()).some(remains) && !(replaced !== undefined && (await issuer.works(replaced)));
  if (!(await takesEffect(task, isRevoked))) throw new WorkerError('issuer-unexpected');
  await requireNotRestored(task, targets);
}

/** Throws if Vault has changed. Someone may have restored a version with one of the keys, which then has to work. */
async function requireNotRestored(task: IssuerTask, targets: readonly ListedKey[]): Promise<void> {
  const { issuer, entry, current } = task;
  const { version } = await readCurrentVersion({ ...task, current: undefined });
  if (version === current) return;
  const id = await storedId(task, entry, version);
  if (targets.some((key) => key.id === id && key.state === 'active')) {
    const restored = (await issuer.list()).find((key) => key.id === id);
    if (restored === undefined) throw new WorkerError('stored-invalid');
    if (restored.state === 'disabled') await issuer.enable(restored.id);
  }
  throw new WorkerError('conflict');
}
