/**
 * Keeps a record of each KV path with an open leak, so that the leak can be found once no ExternalSecret names the
 * path. The path's metadata decides whether the leak is open. The record only stands in if that metadata is gone, even
 * if someone has written the path again, because they may have copied the leaked values back.
 */

import { isDeepStrictEqual } from 'node:util';
import type { Call } from '../../core/async/call.ts';
import { isRecoverable } from '../../core/async/interruption.ts';
import { mapConcurrently } from '../../core/async/map-concurrently.ts';
import { isKnownError } from '../../core/errors.ts';
import { utcDate } from '../../core/expiry-date.ts';
import type { Actor, KeyName, VaultPath } from '../../core/names/names.ts';
import { dayMs } from '../../core/time.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import { pathsOf } from '../../permissions/visible-secrets.ts';
import { otherVaultName, type Viewpoint } from '../../ports/fleet.ts';
import type { SecretSync } from '../../ports/secret-sync.ts';
import type { SecretMetadata, Vault } from '../../ports/vault.ts';
import type { KeyWork } from '../key-state/open-work.ts';
import type { PathSetup } from '../key-state/read-evidence.ts';
import { findUnrevokedLeaks, hasRevokedLeakSince } from '../key-state/unrevoked-leaks.ts';
import type { WorkerPort } from '../keys/issuer-entries.ts';
import { LeakedObjects, type LeakedPathRecord } from '../leaked-objects.ts';

interface Options extends PathSetup {
  readonly vault: Pick<Vault, 'metadata' | 'mount'>;
  readonly records: RecordStore;
  /** Undefined for the main Vault. */
  readonly vaultName?: string | undefined;
}

/** A path with a record that no ExternalSecret reads, or whose metadata is gone. */
export interface OrphanedPath {
  readonly record: LeakedPathRecord;
  /** Undefined if it is gone, or if there is a `problem`. */
  readonly metadata?: SecretMetadata | undefined;
  readonly problem?: string;
  readonly leaks: readonly (Pick<KeyWork, 'key' | 'date'> & Partial<Pick<KeyWork, 'version'>>)[];
}

export function hasLostMetadata({ metadata, problem }: OrphanedPath): boolean {
  return metadata === undefined && problem === undefined;
}

interface TrackedPath {
  readonly path: VaultPath;
  /** The ExternalSecret that reads it. */
  readonly target: string;
  readonly by: Actor;
  /** The keys that a person has revoked. They only count if the metadata is gone. */
  readonly revoked?: readonly KeyName[];
}

const maxConcurrentReads = 8;

export function leakedPathsOf(
  { vault, fleet, view, worker }: Viewpoint & WorkerPort & Pick<Options, 'vault'>,
  records: RecordStore,
): LeakedPaths {
  const configured = { issuers: worker?.issuers?.entries, loginChecks: worker?.logins?.checks };
  return new LeakedPaths({ vault, records, vaultName: otherVaultName(fleet, view), ...configured });
}

/** Only a person's word takes a key off the record of a path that has lost its metadata. */
function withKeys(
  record: LeakedPathRecord,
  added: readonly KeyName[],
  revoked: readonly KeyName[],
  by: Actor,
): LeakedPathRecord | undefined {
  const keys = [...new Set([...record.keys, ...added])].filter((key) => !revoked.includes(key));
  if (keys.length === 0) return undefined;
  return isDeepStrictEqual(keys, record.keys) ? record : { ...record, keys, by };
}

function isRecreated({ createdAt }: LeakedPathRecord, { createdTime }: SecretMetadata): boolean {
  return createdAt !== undefined && createdTime !== undefined && createdAt !== createdTime;
}

/** A new report always changes the record, so that a removal which was decided before it fails. */
function isUpToDate(before: LeakedPathRecord, { keys, reportedAt }: LeakedPathRecord): boolean {
  return isDeepStrictEqual(before.keys, keys) && (keys.length === 0 || before.reportedAt === reportedAt);
}

/** The records of one mount. */
export class LeakedPaths {
  readonly #options: Options;
  readonly #objects: LeakedObjects;

  constructor(options: Options) {
    this.#options = options;
    this.#objects = new LeakedObjects(options.records);
  }

  /** Leaves out the records of other mounts. */
  among(all: readonly LeakedPathRecord[]): readonly LeakedPathRecord[] {
    const { vault, vaultName } = this.#options;
    return all.filter((each) => each.vault === vaultName && each.mount === vault.mount);
  }

  /** Creates, updates or removes the path's record, as its metadata requires. Safe to repeat. */
  track({ path, target, by, revoked = [] }: TrackedPath, now: number, call: Call): Promise<void> {
    const name = {
      kind: 'kv-path',
      vault: this.#options.vaultName,
      mount: this.#options.vault.mount,
      path,
    } as const;
    return this.#objects.changePath(name, call, async (before) => {
      const metadata = await this.#readMetadata(path, call);
      if (metadata === undefined) return before && withKeys(before, [], revoked, by);
      const leaks = this.#leaksIn(path, metadata);
      const keys = [...new Set(leaks.map(({ key }) => key))];
      if (before !== undefined && isRecreated(before, metadata)) return withKeys(before, keys, revoked, by);
      // A mistaken confirmation can only be withdrawn while the record exists.
      if (leaks.length === 0 && !hasRevokedLeakSince(metadata, utcDate(now - dayMs))) return undefined;
      const dates = leaks.flatMap(({ date }) => date ?? []).toSorted();
      const reportedAt = dates.at(-1) ?? new Date(now).toISOString();
      const createdAt = metadata.createdTime;
      const after = { ...name, target, keys, createdAt, reportedAt, scopes: [path], by };
      return before !== undefined && isUpToDate(before, after) ? before : after;
    });
  }

  /** Like `track`, but ignores a failure, which the next daily pass makes up for. */
  async tidy(paths: readonly TrackedPath[], now: number, call: Call): Promise<void> {
    await mapConcurrently(paths, maxConcurrentReads, (each) =>
      this.track(each, now, call).catch((error: unknown) => {
        if (!isKnownError(error)) throw error;
      }),
    );
  }

  /** Reads the open leaks of a path from Vault. Throws Vault's errors. */
  async openLeaks(path: VaultPath, call: Call): Promise<readonly KeyWork[]> {
    const metadata = await this.#readMetadata(path, call);
    return metadata === undefined ? [] : this.#leaksIn(path, metadata);
  }

  /** Reads only the paths that have a record. Throws cache-not-ready. */
  async findOrphaned(
    all: readonly LeakedPathRecord[],
    secretSync: Pick<SecretSync, 'externalSecrets'>,
    call: Call,
  ): Promise<readonly OrphanedPath[]> {
    const own = this.among(all);
    const inUse = new Set(own.length === 0 ? [] : secretSync.externalSecrets().flatMap(pathsOf));
    const found = await mapConcurrently(own, maxConcurrentReads, (each) => this.#readOrphaned(each, call));
    return found.filter((each) => !inUse.has(each.record.path) || hasLostMetadata(each));
  }

  async #readOrphaned(record: LeakedPathRecord, call: Call): Promise<OrphanedPath> {
    const { path, keys, reportedAt: date } = record;
    const recorded = keys.map((key) => ({ key, date }));
    try {
      const metadata = await this.#readMetadata(path, call);
      if (metadata === undefined || isRecreated(record, metadata)) return { record, leaks: recorded };
      return { record, metadata, leaks: this.#leaksIn(path, metadata) };
    } catch (error) {
      if (!isRecoverable(error, call)) throw error;
      return { record, problem: error.problem, leaks: recorded };
    }
  }

  #leaksIn(path: VaultPath, metadata: SecretMetadata): readonly KeyWork[] {
    const { issuers, loginChecks } = this.#options;
    const setup = {
      issuers: issuers?.filter((each) => each.path === path),
      loginChecks: loginChecks?.filter((each) => each.path === path),
    };
    return findUnrevokedLeaks(setup, metadata);
  }

  #readMetadata(path: VaultPath, call: Call): Promise<SecretMetadata | undefined> {
    return this.#options.vault.metadata(path, call).catch((error: unknown) => {
      if (!isKnownError(error, 'vault-missing')) throw error;
      return undefined;
    });
  }
}
