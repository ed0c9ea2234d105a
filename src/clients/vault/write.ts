/**
 * Sends all of the bot's writes to Vault.
 *
 * This is the only file in the Vault client that opens secret values. They go into the request body and nowhere else:
 * they are never logged, and no error contains them.
 */

import type { Call } from '../../core/call.ts';
import { ChatelaineError, isFault } from '../../core/errors.ts';
import type { VaultPath } from '../../core/names.ts';
import { SecretValue } from '../../core/secret-value.ts';
import type { SecretValues, StaticRole, Tree, WrittenVersion } from '../../ports/vault.ts';
import type { Answer } from '../http.ts';
import type { RequestAsBot } from './bot-client.ts';
import type { Attempt } from './errors.ts';
import { answerFault, missingFault, notFoundFault, parseAnswer } from './errors.ts';
import type { Kv } from './read.ts';
import { describeAttempt, getMetadata } from './read.ts';
import { apiPath } from './request.ts';
import { Refusal, Written } from './schemas.ts';

/** Writes version 1 of a new path (cas=0). Throws vault-conflict if the path exists. Never retried automatically. */
export async function createSecret(
  kv: Kv,
  path: VaultPath,
  values: SecretValues,
  call: Call,
): Promise<WrittenVersion> {
  const doing = `writing ${kv.mount}/${path} for the first time`;
  const attempt = describeAttempt(kv, 'data', path, { doing, capability: 'create', writes: true });
  const json = { options: { cas: 0 }, data: openValues(values) };
  const answer = await kv.ask(attempt, { method: 'POST', path: apiPath(kv.mount, 'data', path), json }, call);
  // Writing to an existing path needs `update`, which the bot's policy doesn't grant. A 403 can therefore mean that
  // someone else created the path first.
  if (answer.status === 400 || answer.status === 403)
    await throwIfChanged(kv, { asked: attempt, path, cas: 0 }, answer, call);
  return readWrittenVersion(attempt, answer);
}

function openValues(values: Tree<SecretValue>): Record<string, unknown> {
  return Object.fromEntries(
    [...values].map(([name, value]) => [
      name,
      value instanceof SecretValue ? value.open() : openValues(value),
    ]),
  );
}

/**
 * Throws vault-conflict if the current version isn't the expected one. Vault reports a stale `cas` only as a plain
 * 400, so this reads the metadata to find out. If the metadata can't be read, a 400 is assumed to be a conflict,
 * because the bot's requests are otherwise valid.
 */
async function throwIfChanged(
  kv: Kv,
  { asked: attempt, path, cas }: { readonly asked: Attempt; readonly path: VaultPath; readonly cas: number },
  { status }: Answer,
  call: Call,
): Promise<void> {
  const now = await getMetadata(kv, path, call).catch((error: unknown) =>
    isFault(error, 'vault-missing') || status === 403 ? ('missing' as const) : undefined,
  );
  if (now === 'missing' || now?.currentVersion === cas) return;
  const newest = now?.versions.at(-1);
  const which =
    newest === undefined ? 'another version' : `v${newest.version} at ${newest.createdTime.slice(0, 19)}Z`;
  throw new ChatelaineError({
    code: 'vault-conflict',
    doing: attempt.doing,
    wrong: `somebody else wrote ${which}${cas === 0 ? '' : `, after this request was read at v${cas}`}`,
    state: 'Nothing changed.',
    next: 'Check who wrote it, then ask again if it is still needed.',
    status,
  });
}

function readWrittenVersion(attempt: Attempt, answer: Answer): WrittenVersion {
  const { version, created_time: createdTime } = parseAnswer(attempt, Written, answer).data;
  return { version, createdTime };
}

/**
 * Changes some keys with a merge patch, provided that the latest version is still `cas`. The other keys are not read.
 * Throws vault-conflict, vault-missing or vault-deleted. Never retried automatically.
 */
export async function patchSecret(
  kv: Kv,
  path: VaultPath,
  change: { readonly values: Tree<SecretValue>; readonly cas: number },
  call: Call,
): Promise<WrittenVersion> {
  const attempt = describeAttempt(kv, 'data', path, {
    doing: `writing ${kv.mount}/${path}`,
    capability: 'patch',
    writes: true,
  });
  const json = { options: { cas: change.cas }, data: openValues(change.values) };
  const answer = await kv.ask(
    attempt,
    { method: 'PATCH', path: apiPath(kv.mount, 'data', path), json },
    call,
  );
  if (answer.status === 404) throw notFoundFault(attempt, `${kv.mount}/${path}`, answer);
  if (answer.status === 400)
    await throwIfChanged(kv, { asked: attempt, path, cas: change.cas }, answer, call);
  return readWrittenVersion(attempt, answer);
}

/** Sets keys of custom_metadata, and removes those that are null. Throws vault-missing. Safe to repeat. */
export async function annotate(
  kv: Kv,
  path: VaultPath,
  entries: Readonly<Record<string, string | null>>,
  call: Call,
): Promise<void> {
  const attempt = describeAttempt(kv, 'metadata', path, {
    doing: `noting facts about ${kv.mount}/${path}`,
    capability: 'patch',
    writes: true,
    isRepeatable: true,
  });
  const json = { custom_metadata: entries };
  const answer = await kv.ask(
    attempt,
    { method: 'PATCH', path: apiPath(kv.mount, 'metadata', path), json },
    call,
  );
  if (answer.status === 404) throw missingFault(attempt, `${kv.mount}/${path}`);
  if (answer.status !== 204 && answer.status !== 200) throw answerFault(attempt, answer);
}

/**
 * Soft-deletes versions. KV v2 keeps their data until they are destroyed or exceed the version limit. Safe to repeat,
 * because Vault also returns 204 for versions that are already deleted or never existed.
 */
export async function deleteVersions(
  kv: Kv,
  path: VaultPath,
  versions: readonly number[],
  call: Call,
): Promise<void> {
  const names = versions.map((version) => `v${version}`).join(', ');
  const attempt = describeAttempt(kv, 'delete', path, {
    doing: `deleting ${names} of ${kv.mount}/${path}, so that it can be brought back`,
    capability: 'update',
    writes: true,
    isRepeatable: true,
  });
  const request = { method: 'POST', path: apiPath(kv.mount, 'delete', path), json: { versions } } as const;
  const answer = await kv.ask(attempt, request, call);
  if (answer.status !== 204 && answer.status !== 200) throw answerFault(attempt, answer);
}

/**
 * Tells Vault to generate a new password and set it in the database. Throws vault-missing. Never retried
 * automatically.
 */
export async function rotateStaticRole(ask: RequestAsBot, role: StaticRole, call: Call): Promise<void> {
  const path = `${role.mount}/rotate-role/${role.name}`;
  const attempt: Attempt = {
    doing: `having Vault set a new password for its role ${role.name}`,
    path,
    capability: 'update',
    writes: true,
  };
  const answer = await ask(attempt, { method: 'POST', path: apiPath(path), json: {} }, call);
  if (answer.status === 204 || answer.status === 200) return;
  if (isMissing(answer)) throw missingFault(attempt, path);
  throw answerFault(attempt, answer);
}

function isMissing({ status, body }: Answer): boolean {
  const errors = Refusal.safeParse(body).data?.errors ?? [];
  return status === 400 && errors.some((each) => each.includes('no static role found'));
}
