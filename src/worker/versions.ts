/** Reads and writes the versions of a KV secret. This is the only code that reads a value from Vault. */

import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { annotate } from '../adapters/clients/vault/annotate.ts';
import { isRefusedWith, parseResponse, type RequestInfo } from '../adapters/clients/vault/errors.ts';
import { apiPath, policyPath, sendRequest } from '../adapters/clients/vault/request.ts';
import { WriteResult } from '../adapters/clients/vault/schemas.ts';
import { isKnownError } from '../core/errors.ts';
import type { VaultMount, VaultPath } from '../core/names/names.ts';
import type { MetadataPatch, WrittenVersion } from '../core/ports/vault.ts';
import { SecretValue } from '../core/secret-value.ts';
import { kvOf, type LoggedIn } from './vault-session.ts';

interface Location {
  readonly mount: VaultMount;
  readonly path: VaultPath;
}

export type Target = Location & { readonly current: number };

export interface ReadVersion {
  readonly version: number;
  readonly createdTime: string;
  /** All keys and values, as JSON. */
  readonly data: SecretValue;
  /** The path's custom metadata. */
  readonly custom: Readonly<Record<string, string>>;
}

/** `z.record` would copy the data, and drop a key named `__proto__`. */
const Version = z.object({
  data: z.object({
    data: z.custom<object>((data) => typeof data === 'object' && data !== null),
    metadata: z.object({
      version: z.int(),
      created_time: z.string(),
      custom_metadata: z.record(z.string(), z.string()).nullish(),
    }),
  }),
});

/** Reads the newest version by default. Returns undefined if the version was deleted or destroyed, or never existed. */
export async function readVersion(
  { connection, headers, signal }: LoggedIn,
  location: Location,
  version?: number,
): Promise<ReadVersion | undefined> {
  const info = describe(location, 'read');
  const query = version === undefined ? '' : `?version=${version}`;
  const path = `${apiPath(location.mount, 'data', location.path)}${query}`;
  const response = await sendRequest(connection, info, { method: 'GET', path, headers }, signal);
  if (response.status === 404) return undefined;
  const { data, metadata } = parseResponse(info, Version, response).data;
  // A proxy that drops the query would make Vault return the newest version.
  if (version !== undefined && metadata.version !== version)
    throw new Error('Vault returned another version');
  const custom = metadata.custom_metadata ?? {};
  return {
    version: metadata.version,
    createdTime: metadata.created_time,
    data: new SecretValue(JSON.stringify(data)),
    custom,
  };
}

type Written = 'written' | 'conflict' | 'write-unanswered';

/** Writes version `current + 1` with check-and-set. Throws only if nothing was written. */
export async function writeVersion(vault: LoggedIn, target: Target, data: SecretValue): Promise<Written> {
  try {
    return await write(vault, target, data);
  } catch (error) {
    if (isKnownError(error) && !error.outcomeUnknown) throw error;
    return resolveUnanswered(vault, target, data).catch(() => 'write-unanswered' as const);
  }
}

async function write(vault: LoggedIn, target: Target, data: SecretValue): Promise<Written> {
  return (await sendVersion(vault, target, data, 'POST')) === 'conflict' ? 'conflict' : 'written';
}

/** Sends one write with check-and-set. A patch keeps the other keys, and returns `missing` if there is no version to patch. */
export async function sendVersion(
  { connection, headers, signal }: LoggedIn,
  target: Target,
  data: SecretValue,
  method: 'POST' | 'PATCH',
): Promise<WrittenVersion | 'conflict' | 'missing'> {
  const info = describe(target, 'update');
  const json = { options: { cas: target.current }, data: JSON.parse(data.open()) as unknown };
  const path = apiPath(target.mount, 'data', target.path);
  const response = await sendRequest(connection, info, { method, path, headers, json }, signal);
  if (isRefusedWith(response, 'check-and-set parameter did not match')) return 'conflict';
  if (method === 'PATCH' && response.status === 404) return 'missing';
  const { version, created_time: createdTime } = parseResponse(info, WriteResult, response).data;
  return { version, createdTime };
}

/**
 * Finds out what became of a write that got no response, by sending it again. Check-and-set lets only one succeed.
 *
 * Threat: the result tells whether two versions are equal, so someone with the bot's token could write a guess and
 * have it checked. Versions are therefore compared only here, where no request can lead on purpose.
 */
async function resolveUnanswered(vault: LoggedIn, target: Target, data: SecretValue): Promise<Written> {
  if ((await write(vault, target, data)) === 'written') return 'written';
  const next = await readVersion(vault, target, target.current + 1);
  if (next === undefined) return 'write-unanswered';
  return isDeepStrictEqual(JSON.parse(next.data.open()), JSON.parse(data.open())) ? 'written' : 'conflict';
}

/** Changes the given keys of the path's custom metadata. A null removes its key. */
export function patchCustomMetadata(vault: LoggedIn, at: Location, changes: MetadataPatch): Promise<void> {
  return annotate(kvOf(vault, at.mount), at.path, changes, { signal: vault.signal, requestId: 'metadata' });
}

function describe({ mount, path }: Location, capability: 'read' | 'update'): RequestInfo {
  const activity = `accessing the values of ${mount}/${path}`;
  return { activity, path: policyPath(mount, 'data', path), capability, writes: capability !== 'read' };
}
