/**
 * Sends the bot's changes to values in Vault.
 *
 * This is the only file in the Vault client that opens secret values. They go into the request body and nowhere else:
 * they are never logged, and no error contains them.
 */

import type { Call } from '../../../core/async/call.ts';
import { quoted } from '../../../core/cards/message.ts';
import { errorBeforeChange, isKnownError } from '../../../core/errors.ts';
import type { VaultPath } from '../../../core/names/names.ts';
import type { SecretValues, StaticRole, Tree, WrittenVersion } from '../../../core/ports/vault.ts';
import { SecretValue } from '../../../core/secret-value.ts';
import type { HttpResponse } from '../http.ts';
import type { RequestAsBot } from './bot-client.ts';
import {
  isApplied,
  isRefusedWith,
  missingError,
  notFoundError,
  parseResponse,
  type RequestInfo,
  responseError,
  updateInfo,
} from './errors.ts';
import { describeRequest, getMetadata, type Kv } from './read.ts';
import { apiPath } from './request.ts';
import { WriteResult } from './schemas.ts';

/** Writes version 1 of a new path (cas=0). Throws vault-conflict if the path exists. Never retried automatically. */
export async function createSecret(
  kv: Kv,
  path: VaultPath,
  values: SecretValues,
  call: Call,
): Promise<WrittenVersion> {
  const activity = `writing ${kv.mount}/${path} for the first time`;
  const info = describeRequest(kv, 'data', path, { activity, capability: 'create', writes: true });
  const json = { options: { cas: 0 }, data: openValues(values) };
  const response = await kv.send(info, { method: 'POST', path: apiPath(kv.mount, 'data', path), json }, call);
  // Writing to an existing path needs `update`, which the bot's policy doesn't grant. A 403 can therefore mean that
  // someone else created the path first.
  if (response.status === 400 || response.status === 403)
    await throwIfChanged(kv, { info, path, cas: 0 }, response, call);
  return readWrittenVersion(info, response);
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
  { info, path, cas }: { readonly info: RequestInfo; readonly path: VaultPath; readonly cas: number },
  { status }: HttpResponse,
  call: Call,
): Promise<void> {
  const now = await getMetadata(kv, path, call).catch((error: unknown) =>
    isKnownError(error, 'vault-missing') || status === 403 ? ('missing' as const) : undefined,
  );
  if (now === 'missing' || now?.currentVersion === cas) return;
  const newest = now?.versions.at(-1);
  const which =
    newest === undefined ? 'another version' : `v${newest.version} (${newest.createdTime.slice(0, 19)}Z)`;
  const who = newest?.createdBy === undefined ? 'someone else' : `the Vault user ${quoted(newest.createdBy)}`;
  throw errorBeforeChange({
    code: 'vault-conflict',
    activity: info.activity,
    problem: `${who} wrote ${which} while this request was in progress`,
    next: 'Check what changed, then try again if you still need to.',
    status,
  });
}

function readWrittenVersion(info: RequestInfo, response: HttpResponse): WrittenVersion {
  const { version, created_time: createdTime } = parseResponse(info, WriteResult, response).data;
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
  const info = describeRequest(kv, 'data', path, {
    activity: `writing ${kv.mount}/${path}`,
    capability: 'patch',
    writes: true,
  });
  const json = { options: { cas: change.cas }, data: openValues(change.values) };
  const response = await kv.send(
    info,
    { method: 'PATCH', path: apiPath(kv.mount, 'data', path), json },
    call,
  );
  if (response.status === 404) throw notFoundError(info, `${kv.mount}/${path}`, response);
  if (response.status === 400) await throwIfChanged(kv, { info, path, cas: change.cas }, response, call);
  return readWrittenVersion(info, response);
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
  const info = describeRequest(kv, 'delete', path, {
    activity: `soft-deleting ${names} of ${kv.mount}/${path}`,
    capability: 'update',
    writes: true,
    isRepeatable: true,
  });
  const request = { method: 'POST', path: apiPath(kv.mount, 'delete', path), json: { versions } } as const;
  const response = await kv.send(info, request, call);
  if (!isApplied(info, response)) throw responseError(info, response);
}

/**
 * Tells Vault to generate a new password and set it in the database. Throws vault-missing. Never retried
 * automatically.
 */
export async function rotateStaticRole(send: RequestAsBot, role: StaticRole, call: Call): Promise<void> {
  const path = `${role.mount}/rotate-role/${role.name}`;
  const info = updateInfo(path, `rotating the static role ${role.name}`);
  const response = await send(info, { method: 'POST', path: apiPath(path), json: {} }, call);
  if (response.status === 204 || response.status === 200) return;
  if (isRefusedWith(response, 'no static role found')) throw missingError(info, path);
  throw responseError(info, response);
}
