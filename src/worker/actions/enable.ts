/** Makes the credential of an earlier version work again, so that the version can be restored. */

import { WorkerError } from '../error.ts';
import type { IssuerCredential, ListedKey } from '../issuers/issuer.ts';
import { readVersion } from '../versions.ts';
import { findEarlierKey, type IssuerTask, requireCredential, takesEffect } from './task.ts';

export async function enableKey(task: IssuerTask): Promise<void> {
  const { issuer, vault, entry, version } = task;
  if (version === undefined) throw new WorkerError('invalid-request');
  await requireUnchanged(task);
  const earlier = await readVersion(vault, entry, version);
  if (earlier === undefined) throw new WorkerError('version-unavailable');
  const credential = requireCredential(task, earlier);
  const keys = await issuer.list();
  const claimed = keys.find(({ id }) => id === credential.id);
  // An earlier pod may have just enabled the key, so that it doesn't work yet. Waiting for it changes nothing.
  if (claimed?.state === 'active') await takesEffect(task, () => issuer.works(credential));
  const key = await findEarlierKey(task, keys, credential);
  if (key === undefined) throw new WorkerError(claimed ? 'stored-invalid' : 'credential-deleted');
  if (key.state === 'unusable') throw new WorkerError('stored-invalid');
  await enableAndTest(task, key, credential);
}

/** The newest version may have been deleted, which is one reason to restore an earlier one. */
async function requireUnchanged({ vault, entry, current }: IssuerTask): Promise<void> {
  const newest = await readVersion(vault, entry);
  if (newest !== undefined && newest.version !== current) throw new WorkerError('conflict');
}

async function enableAndTest(
  task: IssuerTask,
  { id, state }: ListedKey,
  credential: IssuerCredential,
): Promise<void> {
  const { issuer } = task;
  if (state === 'disabled') await issuer.enable(id);
  try {
    if (!(await takesEffect(task, () => issuer.works(credential)))) throw new WorkerError('stored-invalid');
  } catch (error) {
    // The stored secret may not be this key's.
    if (state === 'disabled') await issuer.disable(id);
    throw error;
  }
}
