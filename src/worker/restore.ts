/**
 * Writes an earlier version of a secret as its new version. This is the only code that reads a value from Vault. The
 * value goes back into the same path, and nowhere else.
 */

import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import type { HttpResponse } from '../clients/http.ts';
import { parseResponse, type RequestInfo } from '../clients/vault/errors.ts';
import { apiPath, policyPath, sendRequest } from '../clients/vault/request.ts';
import { ErrorBody, WriteResult } from '../clients/vault/schemas.ts';
import { isKnownError } from '../core/errors.ts';
import type { VaultMount } from '../core/names/names.ts';
import { SecretValue } from '../core/secret-value.ts';
import type { RestoreRequest } from '../ports/worker.ts';
import type { ReportedFailure } from '../ports/worker-job.ts';
import { type LoggedIn, type VaultAccess, withLogin } from './login.ts';

export type Restore = Omit<RestoreRequest, 'id'> & { readonly mount: VaultMount };

/** After `restored`, version `current + 1` has the old data. Every failure but `write-unanswered` wrote nothing. */
export type RestoreResult = 'restored' | ReportedFailure;

/** Never throws. A repeated call can't write again: it returns `conflict`, because `current` has changed. */
export function restoreVersion(
  access: VaultAccess,
  restore: Restore,
  signal: AbortSignal,
): Promise<RestoreResult> {
  // Vault reads version 0 as "the newest", and a check-and-set value of 0 as "a new path".
  if (!(restore.version >= 1 && restore.version <= restore.current))
    return Promise.resolve('invalid-request');
  return withLogin(access, signal, async (vault) => {
    const data = await readVersion(vault, restore, restore.version);
    if (data === undefined) return 'version-unavailable';
    try {
      return await write(vault, restore, data);
    } catch (error) {
      if (isKnownError(error) && !error.outcomeUnknown) throw error;
      return resolveUnanswered(vault, restore, data).catch(() => 'write-unanswered' as const);
    }
  });
}

/** `z.record` would copy the object, and drop a key named `__proto__`. */
const Version = z.object({
  data: z.object({
    data: z.custom<object>((data) => typeof data === 'object' && data !== null),
    metadata: z.object({ version: z.int() }),
  }),
});

/** Returns the version's data as JSON, or undefined if it was deleted or destroyed, or never existed. */
async function readVersion(
  { connection, headers, signal }: LoggedIn,
  restore: Restore,
  version: number,
): Promise<SecretValue | undefined> {
  const info = describe(restore, 'read');
  const path = `${apiPath(restore.mount, 'data', restore.path)}?version=${version}`;
  const response = await sendRequest(connection, info, { method: 'GET', path, headers }, signal);
  if (response.status === 404) return undefined;
  const { data, metadata } = parseResponse(info, Version, response).data;
  // A proxy that drops the query would make Vault return the newest version.
  if (metadata.version !== version) throw new Error('Vault returned another version');
  return new SecretValue(JSON.stringify(data));
}

async function write(
  { connection, headers, signal }: LoggedIn,
  restore: Restore,
  data: SecretValue,
): Promise<'restored' | 'conflict'> {
  const info = describe(restore, 'update');
  const json = { options: { cas: restore.current }, data: JSON.parse(data.open()) as unknown };
  const path = apiPath(restore.mount, 'data', restore.path);
  const response = await sendRequest(connection, info, { method: 'POST', path, headers, json }, signal);
  if (isCasMismatch(response)) return 'conflict';
  parseResponse(info, WriteResult, response);
  return 'restored';
}

function isCasMismatch({ status, body }: HttpResponse): boolean {
  const errors = ErrorBody.safeParse(body).data?.errors ?? [];
  return status === 400 && errors.some((each) => each.includes('check-and-set parameter did not match'));
}

/**
 * Finds out what became of a write that got no response, by sending it again. Check-and-set lets only one succeed.
 *
 * Threat: the result tells whether two versions are equal, so someone with the bot's token could write a guess and
 * have it checked. Versions are therefore compared only here, where no request can lead on purpose.
 */
async function resolveUnanswered(
  vault: LoggedIn,
  restore: Restore,
  data: SecretValue,
): Promise<RestoreResult> {
  if ((await write(vault, restore, data)) === 'restored') return 'restored';
  const next = await readVersion(vault, restore, restore.current + 1);
  if (next === undefined) return 'write-unanswered';
  return isDeepStrictEqual(JSON.parse(next.open()), JSON.parse(data.open())) ? 'restored' : 'conflict';
}

function describe({ mount, path }: Restore, capability: 'read' | 'update'): RequestInfo {
  const activity = `restoring a version of ${mount}/${path}`;
  return { activity, path: policyPath(mount, 'data', path), capability, writes: capability === 'update' };
}
