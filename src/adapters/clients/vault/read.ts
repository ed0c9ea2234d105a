/** Reads the metadata and key names of KV v2 secrets, never their values. */

import type { Call } from '../../../core/async/call.ts';
import { reuseRead } from '../../../core/async/shared-reads.ts';
import type { Clock } from '../../../core/clock.ts';
import { KeyName, type VaultMount, VaultPath } from '../../../core/names/names.ts';
import type { KeyPath, SecretMetadata, SecretVersion, VersionLimit } from '../../../core/ports/vault.ts';
import { defaultMaxVersions } from '../../../core/ports/version-limit.ts';
import { oneLine } from '../../../core/sanitize.ts';
import type { HttpResponse } from '../http.ts';
import type { RequestAsBot } from './bot-client.ts';
import { missingError, notFoundError, parseResponse, type RequestInfo } from './errors.ts';
import { apiPath, type KvArea, policyPath } from './request.ts';
import { Keys, Metadata, Subkeys } from './schemas.ts';
import { clockLag, serverTime, versionState } from './version-state.ts';

/** A KV v2 mount, with the function that sends requests to it. */
export interface Kv {
  readonly mount: VaultMount;
  readonly send: RequestAsBot;
  readonly clock: Clock;
  readonly clusterTime?: (() => number) | undefined;
  /** Whether the server has check-and-set for metadata, as of the last read. */
  hasMetadataCas?: boolean;
  /** How far its clock is behind, as of the last read. */
  clockLagMs?: number | undefined;
}

/** Reads a path's versions, settings and custom metadata. Throws vault-missing. Safe to repeat. */
export async function getMetadata(kv: Kv, path: VaultPath, call: Call): Promise<SecretMetadata> {
  return (await getVersionedMetadata(kv, path, call)).metadata;
}

interface VersionedMetadata {
  readonly metadata: SecretMetadata;
  /** The number that OpenBao 2.4 and later expect in `metadata_cas`. */
  readonly cas: number | undefined;
  /** Whether the path itself requires that number. */
  readonly isCasRequired: boolean;
}

/** Like `getMetadata`, with what a change of the metadata needs. */
export async function getVersionedMetadata(kv: Kv, path: VaultPath, call: Call): Promise<VersionedMetadata> {
  const info = describeRequest(kv, 'metadata', path, {
    activity: `reading the versions of ${kv.mount}/${path}`,
  });
  const { response, now } = await sendAndReadClock(kv, () =>
    kv.send(info, { method: 'GET', path: apiPath(kv.mount, 'metadata', path) }, call),
  );
  if (response.status === 404) throw missingError(info, `${kv.mount}/${path}`);
  const { data } = parseResponse(info, Metadata, response);
  const cas = data.current_metadata_version;
  kv.hasMetadataCas = cas !== undefined;
  return { metadata: readMetadata(data, now, kv.clockLagMs), cas, isCasRequired: data.metadata_cas_required };
}

/** Also returns the time on Vault's clock, and updates `clockLagMs`. */
export async function sendAndReadClock(
  kv: Kv,
  send: () => Promise<HttpResponse>,
): Promise<{ readonly response: HttpResponse; readonly now: number }> {
  const before = kv.clusterTime?.() ?? kv.clock.now();
  const response = await send();
  const now = serverTime(response, { now: () => before });
  kv.clockLagMs = clockLag(before - now, kv.clockLagMs);
  return { response, now };
}

/** Describes a KV request for error messages. It is a read unless the caller overrides that. */
export function describeRequest(
  kv: Kv,
  area: KvArea,
  path: VaultPath | '',
  what: Pick<RequestInfo, 'activity'> & Partial<RequestInfo>,
): RequestInfo {
  return { path: policyPath(kv.mount, area, path), capability: 'read', writes: false, ...what };
}

function readMetadata(data: Metadata['data'], now: number, clockLagMs: number | undefined): SecretMetadata {
  const versions = Object.entries(data.versions)
    .map(
      ([number, metadata]): SecretVersion => ({
        version: Number(number),
        createdTime: metadata.created_time,
        ...(clockLagMs !== undefined && { clockLagMs }),
        ...(metadata.created_by && { createdBy: oneLine(metadata.created_by.actor, 80) }),
        ...versionState(metadata, now),
      }),
    )
    .toSorted((a, b) => a.version - b.version);
  return {
    currentVersion: data.current_version,
    oldestVersion: versions[0]?.version ?? 0,
    ...estimateLimit(data, versions.length),
    ...(data.max_versions > 0 && { ownMaxVersions: data.max_versions }),
    casRequired: data.cas_required,
    createdTime: data.created_time,
    updatedTime: data.updated_time,
    versions,
    custom: data.custom_metadata ?? {},
  };
}

/**
 * Estimates how many versions Vault has kept so far. If versions have already been dropped, the number that remain is
 * the exact limit. Otherwise the estimate is the path's setting or the default, and at least the number of existing
 * versions.
 */
function estimateLimit(data: Metadata['data'], existing: number): VersionLimit {
  if (data.oldest_version > 1) {
    const left = data.current_version - data.oldest_version + 1;
    // Otherwise the path's limit was raised since the last version was dropped.
    if (data.max_versions <= left) return { maxVersions: Math.max(1, left), maxVersionsIs: 'exact' };
  }
  return {
    maxVersions: Math.max(data.max_versions || defaultMaxVersions, existing),
    maxVersionsIs: data.max_versions > 0 || existing > defaultMaxVersions ? 'minimum' : 'default',
  };
}

/**
 * Lists the top-level key names of a path's current version, sorted. Throws vault-missing, vault-deleted. Safe to
 * repeat.
 */
export async function getKeyNames(kv: Kv, path: VaultPath, call: Call): Promise<readonly KeyName[]> {
  const info = describeRequest(kv, 'subkeys', path, {
    activity: `listing the keys in ${kv.mount}/${path}`,
  });
  // List only the top level. A nested object counts as one key, and the names inside it may themselves be sensitive.
  const url = `${apiPath(kv.mount, 'subkeys', path)}?depth=1`;
  const response = await kv.send(info, { method: 'GET', path: url }, call);
  if (response.status === 404) throw notFoundError(info, `${kv.mount}/${path}`, response);
  return Object.keys(parseResponse(info, Subkeys, response).data.subkeys)
    .flatMap((name) => KeyName.safeParse(name).data ?? [])
    .toSorted();
}

/** Lists the key names of one version, including nested keys. Throws vault-missing, vault-deleted. Safe to repeat. */
export async function getVersionKeys(
  kv: Kv,
  path: VaultPath,
  version: number | 'current',
  call: Call,
): Promise<readonly KeyPath[]> {
  const info = describeRequest(kv, 'subkeys', path, {
    activity: `listing the keys in ${version === 'current' ? '' : `v${version} of `}${kv.mount}/${path}`,
  });
  const url = `${apiPath(kv.mount, 'subkeys', path)}${version === 'current' ? '' : `?version=${version}`}`;
  const response = await reuseRead(call, [kv, url], (own) =>
    kv.send(info, { method: 'GET', path: url }, own),
  );
  if (response.status === 404) throw notFoundError(info, `${kv.mount}/${path}`, response);
  return keyPaths(parseResponse(info, Subkeys, response).data.subkeys);
}

/** Flattens nested objects into the paths of their values. */
export function keyPaths(data: object): readonly KeyPath[] {
  return Object.entries(data).flatMap(([name, value]: [string, unknown]) => {
    const nested = typeof value === 'object' && value !== null ? keyPaths(value) : [];
    return nested.length === 0 ? [[name]] : nested.map((rest) => [name, ...rest]);
  });
}

/** Lists the names directly under a prefix, sorted. Returns an empty list if there are none. Safe to repeat. */
export async function listNames(kv: Kv, prefix: VaultPath | '', call: Call): Promise<readonly string[]> {
  const info = describeRequest(kv, 'metadata', prefix, {
    activity: `listing ${prefix === '' ? kv.mount : `${kv.mount}/${prefix}`}`,
    capability: 'list',
  });
  // Use GET, because some proxies block Vault's custom LIST method.
  const url = `${apiPath(kv.mount, 'metadata', prefix)}?list=true`;
  const response = await kv.send(info, { method: 'GET', path: url }, call);
  if (response.status === 404) return [];
  return parseResponse(info, Keys, response)
    .data.keys.filter((key) => VaultPath.safeParse(key.replace(/\/$/, '')).success)
    .toSorted();
}
