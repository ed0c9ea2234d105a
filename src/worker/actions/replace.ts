/**
 * Generates a value, stores it, and sets it in the app that keeps it.
 *
 * Threat: the bot can write any value to Vault, and the login may be an admin's. So the app only ever gets a value that
 * this process generated. Stored values are only used to log in.
 *
 * Wherever the worker dies, the working value is in the newest version or the one before it.
 */

import { randomInt } from 'node:crypto';
import { issueReceipt, receiptKey } from '../../core/ports/issuer-job.ts';
import type { LoginStatus } from '../../core/ports/login-checks.ts';
import type { ReportedFailure } from '../../core/ports/worker-job.ts';
import { SecretValue } from '../../core/secret-value.ts';
import { WorkerError } from '../error.ts';
import { credentialIn, withCredential } from '../issuers/credentials.ts';
import type { AppIssuer, PreparedChange } from '../issuers/issuer.ts';
import { Account, madeUpLike } from '../logins/account.ts';
import { readVersion, writeVersion } from '../versions.ts';
import { type IssuerTask, readCurrentVersion, requireCredential } from './task.ts';

type Task = IssuerTask<AppIssuer>;

/** The versions that a killed pod of the same Job can have written. */
const maxEarlierWrites = 3;

/** The stored value isn't tested, because the schedule would repeat a refused login every hour. */
export async function checkReplace(task: Task): Promise<void> {
  requireCredential(task, await readCurrentVersion(task));
  await task.issuer.checkAdmin();
}

export async function replaceValue(task: Task): Promise<void> {
  const { vault, entry, issuer, current = 0 } = task;
  const newest = await readCurrentVersion({ ...task, current: undefined });
  if (newest.version < current || newest.version > current + maxEarlierWrites)
    throw new WorkerError('conflict');
  const stored = requireCredential(task, newest).secret;
  const working = await findWorking(task, stored, fallbackOf(task, newest.version));
  const change = await issuer.prepare(working);
  let { version } = newest;
  const store = async (secret: SecretValue): Promise<void> => {
    const data = withCredential(newest.data, entry, { id: '', secret });
    const result = await writeVersion(vault, { ...entry, current: version }, data);
    if (result !== 'written') throw new WorkerError(result);
    version += 1;
  };
  // Otherwise, repeated failures would push the working value out of Vault's history.
  if (working !== stored) await store(working);
  const value = generateValue();
  await store(value);
  const result = await setValue(task, change, value, working).catch(() => 'unknown');
  if (result === 'unchanged')
    await store(working).then(
      () => Promise.reject(new WorkerError('change-reverted')),
      () => undefined,
    );
  if (result !== 'changed') throw new WorkerError('apply-unconfirmed');
  const caveat = await change.finish(value);
  // With a receipt, the bot wouldn't wait for the exit code.
  if (caveat !== undefined) throw new WorkerError(caveat);
  await task.metadata.patch({ [receiptKey]: issueReceipt(entry.secretKey, version) }).catch(() => undefined);
}

/** The bot may name an older version. If there is a newer one, a killed pod of this Job has stored the working value again. */
function fallbackOf({ current, version }: Task, newest: number): number {
  return newest === current && version !== undefined && version < newest ? version : newest - 1;
}

const failures: Partial<Record<LoginStatus, ReportedFailure>> = {
  refused: 'stored-invalid',
  'no-value': 'stored-invalid',
  unreachable: 'issuer-unreachable',
  'not-run': 'issuer-unreachable',
  tls: 'issuer-tls',
  'not-allowed': 'login-not-allowed',
};

function requireAnswer(answer: LoginStatus, wanted: LoginStatus): void {
  if (answer === wanted) return;
  throw new WorkerError(
    answer === 'accepted' ? 'accepts-anything' : (failures[answer] ?? 'issuer-unexpected'),
  );
}

/** Also proves the preset before anything changes: the app has to refuse one value, and then accept another. */
async function findWorking(
  { vault, entry, issuer: { target } }: Task,
  stored: SecretValue,
  fallback: number,
): Promise<SecretValue> {
  const account = new Account();
  let working = { secret: stored };
  const answer = await account.logIn(target, working);
  if (answer === 'refused') {
    const previous = fallback > 0 ? await readVersion(vault, entry, fallback) : undefined;
    const credential = previous && credentialIn(previous.data, entry);
    if (credential === undefined) throw new WorkerError('stored-invalid');
    working = credential;
  } else {
    requireAnswer(answer, 'accepted');
    requireAnswer(await account.logIn(target, madeUpLike(working)), 'refused');
  }
  requireAnswer(await account.logIn(target, working), 'accepted');
  return working.secret;
}

/** How long a login cache, or another replica, may take to see a change that the app has confirmed. */
const propagationMs = 3_000;

/** Only a login shows what the app has. A request without a response may still take effect later. */
async function setValue(
  { issuer: { target } }: Task,
  change: PreparedChange,
  value: SecretValue,
  old: SecretValue,
): Promise<'changed' | 'unchanged' | 'unknown'> {
  const account = new Account();
  const response = await change.set(value);
  if (response !== 'rejected') {
    let answer = await account.logIn(target, { secret: value });
    if (answer === 'refused' && response !== 'unknown') {
      await target.clock.sleep(propagationMs, target.signal);
      answer = await account.logIn(target, { secret: value });
    }
    if (answer === 'accepted') return 'changed';
    if (answer !== 'refused' || response === 'unknown') return 'unknown';
  }
  return (await new Account().logIn(target, { secret: old })) === 'accepted' ? 'unchanged' : 'unknown';
}

const characterClasses = ['ABCDEFGHIJKLMNOPQRSTUVWXYZ', 'abcdefghijklmnopqrstuvwxyz', '0123456789'];

/** 32 characters with both cases, a digit and a symbol meet the presets' password rules, and need no escaping in a URL. */
function generateValue(): SecretValue {
  const pick = (from: string): string => from.charAt(randomInt(from.length));
  const rest = Array.from({ length: 28 }, () => pick(characterClasses.join('')));
  return new SecretValue([...characterClasses.map(pick), '-', ...rest].join(''));
}
