/** Makes the value in Vault the password of a database login. */

import type { SecretValue } from '../../core/secret-value.ts';
import { WorkerError } from '../error.ts';
import type { PasswordIssuer } from '../issuers/issuer.ts';
import { type IssuerTask, readCurrentVersion, requireCredential } from './task.ts';

type Task = IssuerTask<PasswordIssuer>;

/** The login shows that the entry names the right user, and that the worker will be able to test a new password. */
export async function checkApply(task: Task): Promise<void> {
  const password = await readPassword(task);
  await task.issuer.checkAdmin();
  if (!(await task.issuer.canLogIn(password))) throw new WorkerError('stored-invalid');
}

export async function applyPassword(task: Task): Promise<void> {
  // This comes first, so that an error leaves the password unchanged.
  const caveat = await findCaveat(task);
  await setPassword(task);
  if (caveat !== undefined) throw new WorkerError(caveat);
}

/** A bot that names no version is of a release that would take these codes for failures. */
async function findCaveat({ issuer, version }: Task): Promise<'other-accounts' | 'expiry-kept' | undefined> {
  if (version === undefined) return undefined;
  if (await issuer.hasOtherAccounts?.()) return 'other-accounts';
  return (await issuer.hasExpiry?.()) ? 'expiry-kept' : undefined;
}

async function setPassword(task: Task): Promise<void> {
  const password = await readPassword(task);
  try {
    await task.issuer.setPassword(password);
  } catch (error) {
    // The response may have been lost, or an earlier pod may have set the password.
    if (await isApplied(task, password)) return;
    throw error;
  }
  if (!(await isApplied(task, password))) throw new WorkerError('apply-unconfirmed');
}

/** Reads Vault again, because the apps will get a version that was written in the meantime. */
async function isApplied(task: Task, password: SecretValue): Promise<boolean> {
  if (!(await task.issuer.canLogIn(password).catch(() => false))) return false;
  await readCurrentVersion(task).catch(() => {
    throw new WorkerError('apply-unconfirmed');
  });
  return true;
}

async function readPassword(task: Task): Promise<SecretValue> {
  return requireCredential(task, await readCurrentVersion(task)).secret;
}
