/**
 * Keeps a record of each KV path with an open leak, so that the leak can be found once no ExternalSecret names the
 * path. The path's metadata decides whether the leak is open. The record only stands in if that metadata is gone, even
 * if someone has written the path again, because they may have copied the leaked values back. It stays until such a
 * copy has a new value.
 */

import { isDeepStrictEqual } from 'node:util';
import type { Call } from '../../core/async/call.ts';
import { isRecoverable } from '../../core/async/interruption.ts';
import { mapConcurrently } from '../../core/async/map-concurrently.ts';
import type { Clock } from '../../core/clock.ts';
import { isKnownError } from '../../core/errors.ts';
import { utcDate } from '../../core/expiry-date.ts';
import type { Actor, KeyName, VaultPath } from '../../core/names/names.ts';
import { otherVaultName, type Viewpoint } from '../../core/ports/fleet.ts';
import type { SecretSync } from '../../core/ports/secret-sync.ts';
import type { SecretMetadata, Vault } from '../../core/ports/vault.ts';
import { dayMs } from '../../core/time.ts';
import { pathsOf } from '../../engine/permissions/visible-secrets.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import type { WorkerPort } from '../selection/issuer-entries.ts';
import { findUnreplacedLeaks } from '../state/leaks-in-use.ts';
import type { KeyWork } from '../state/open-work.ts';
import type { PathSetup } from '../state/read-evidence.ts';
import { findUnrevokedLeaks, hasRevokedLeakSince } from '../state/unrevoked-leaks.ts';
import { type CopiedLeak, findCopiedLeaks } from './leak-copies.ts';
import { LeakedObjects, type LeakedPathRecord } from './leaked-objects.ts';

interface Options extends PathSetup {
  readonly vault: Pick<Vault, 'metadata' | 'mount' | 'versionKeys'>;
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
  /** Where an app may still get a leaked value that has been revoked. */
  readonly copies: readonly CopiedLeak[];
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

export interface TrackingContext {
  readonly secretSync: Pick<SecretSync, 'externalSecrets'>;
  readonly clock: Pick<Clock, 'now'>;
  readonly call: Call;
}

const maxConcurrentReads = 8;

export function leakedPathsOf(
  { vault, fleet, view, worker }: Viewpoint & WorkerPort & Pick<Options, 'vault'>,
  records: RecordStore,
): LeakedPaths {
  const configured = { issuers: worker?.issuers?.entries, loginChecks: worker?.logins?.checks };
  return new LeakedPaths({ vault, records, vaultName: otherVaultName(fleet, view), ...configured });
}

/** A record from an earlier release doesn't say, so any of its keys may still have the leaked value. */
function unreplacedKeys({ keys, unreplaced = keys }: LeakedPathRecord): readonly KeyName[] {
  return unreplaced;
}

/** Only a person's confirmation takes a key off the record of a path that has lost its metadata. */
function afterRevocation(record: LeakedPathRecord, { revoked = [], by }: TrackedPath): LeakedPathRecord {
  const keys = record.keys.filter((key) => !revoked.includes(key));
  return { ...record, keys, unreplaced: [...unreplacedKeys(record)], by };
}

/** Adds the leaks that were reported after the path was written again. */
function withLeaksOf(record: LeakedPathRecord, later: LeakedPathRecord = record): LeakedPathRecord {
  return {
    ...record,
    keys: [...new Set([...record.keys, ...later.keys])],
    unreplaced: [...new Set([record, later].flatMap(unreplacedKeys))],
  };
}

function keysOf(leaks: readonly { readonly key: KeyName }[]): KeyName[] {
  return [...new Set(leaks.map(({ key }) => key))];
}

function isRecreated({ createdAt }: LeakedPathRecord, { createdTime }: SecretMetadata): boolean {
  return createdAt !== undefined && createdTime !== undefined && createdAt !== createdTime;
}

/** A new report always changes the record, so that a removal which was decided before it fails. */
function isUpToDate(before: LeakedPathRecord, { keys, unreplaced, reportedAt }: LeakedPathRecord): boolean {
  const isSame = isDeepStrictEqual([before.keys, unreplacedKeys(before)], [keys, unreplaced]);
  return isSame && (keys.length === 0 || before.reportedAt === reportedAt);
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
  track(tracked: TrackedPath, context: TrackingContext): Promise<void> {
    return this.#objects.changePath(this.#nameOf(tracked.path), context.call, async (before) => {
      const after = await this.#nextRecord(before, tracked, context);
      return before && after && isUpToDate(before, after) ? before : after;
    });
  }

  async #nextRecord(
    before: LeakedPathRecord | undefined,
    tracked: TrackedPath,
    context: TrackingContext,
  ): Promise<LeakedPathRecord | undefined> {
    const { clock, call } = context;
    const metadata = await this.#readMetadata(tracked.path, call);
    const current = metadata && this.#recordOf(tracked, metadata, clock.now());
    if (before !== undefined && (metadata === undefined || isRecreated(before, metadata))) {
      const rest = afterRevocation(before, tracked);
      if (await this.#isOpen(rest, context)) return withLeaksOf(rest, current);
    }
    if (metadata === undefined || current === undefined) return undefined;
    // A mistaken confirmation can only be withdrawn while the record exists.
    const mayBeWithdrawn = hasRevokedLeakSince(metadata, utcDate(clock.now() - dayMs));
    return mayBeWithdrawn || (await this.#isOpen(current, context)) ? current : undefined;
  }

  #nameOf(path: VaultPath): Pick<LeakedPathRecord, 'kind' | 'vault' | 'mount' | 'path'> {
    return { kind: 'kv-path', vault: this.#options.vaultName, mount: this.#options.vault.mount, path };
  }

  #recordOf({ path, target, by }: TrackedPath, metadata: SecretMetadata, now: number): LeakedPathRecord {
    const unrevoked = this.#leaksIn(path, metadata);
    const unreplaced = findUnreplacedLeaks(this.#setupOf(path), metadata);
    const dates = [...unrevoked, ...unreplaced].flatMap(({ date }) => date ?? []).toSorted();
    return {
      ...this.#nameOf(path),
      target,
      keys: keysOf(unrevoked),
      unreplaced: keysOf(unreplaced),
      createdAt: metadata.createdTime,
      reportedAt: dates.at(-1) ?? new Date(now).toISOString(),
      scopes: [path],
      by,
    };
  }

  async #isOpen(record: LeakedPathRecord, { secretSync, call }: TrackingContext): Promise<boolean> {
    if (record.keys.length > 0) return true;
    const copies = await this.#findCopies(record, unreplacedKeys(record), secretSync, call);
    return copies.some(({ dismissal }) => dismissal === undefined);
  }

  /** Like `track`, but ignores a failure, which the next daily pass makes up for. */
  async tidy(paths: readonly TrackedPath[], context: TrackingContext): Promise<void> {
    await mapConcurrently(paths, maxConcurrentReads, (each) =>
      this.track(each, context).catch((error: unknown) => {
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
    const found = await mapConcurrently(own, maxConcurrentReads, (each) =>
      this.#readOrphaned(each, secretSync, call),
    );
    return found.filter((each) => !inUse.has(each.record.path) || hasLostMetadata(each));
  }

  async #readOrphaned(
    record: LeakedPathRecord,
    secretSync: TrackingContext['secretSync'],
    call: Call,
  ): Promise<OrphanedPath> {
    const { path, keys, reportedAt: date } = record;
    const recorded = keys.map((key) => ({ key, date }));
    try {
      const stored = await this.#readMetadata(path, call);
      const metadata = stored && !isRecreated(record, stored) ? stored : undefined;
      const leaks = metadata ? this.#leaksIn(path, metadata) : recorded;
      const unreplaced = metadata
        ? keysOf(findUnreplacedLeaks(this.#setupOf(path), metadata))
        : unreplacedKeys(record);
      const revoked = unreplaced.filter((key) => !keysOf(leaks).includes(key));
      return { record, metadata, leaks, copies: await this.#findCopies(record, revoked, secretSync, call) };
    } catch (error) {
      if (!isRecoverable(error, call)) throw error;
      return { record, problem: error.problem, leaks: recorded, copies: [] };
    }
  }

  async #findCopies(
    record: LeakedPathRecord,
    keys: readonly KeyName[],
    secretSync: TrackingContext['secretSync'],
    call: Call,
  ): Promise<readonly CopiedLeak[]> {
    if (keys.length === 0) return [];
    const source = {
      vault: this.#options.vault,
      secrets: secretSync.externalSecrets(),
      call,
      setupOf: (path: VaultPath) => this.#setupOf(path),
      readMetadata: (path: VaultPath) => this.#readMetadata(path, call),
    };
    return findCopiedLeaks(source, record, keys);
  }

  #leaksIn(path: VaultPath, metadata: SecretMetadata): readonly KeyWork[] {
    return findUnrevokedLeaks(this.#setupOf(path), metadata);
  }

  #setupOf(path: VaultPath): PathSetup {
    const { issuers, loginChecks } = this.#options;
    return {
      issuers: issuers?.filter((each) => each.path === path),
      loginChecks: loginChecks?.filter((each) => each.path === path),
    };
  }

  #readMetadata(path: VaultPath, call: Call): Promise<SecretMetadata | undefined> {
    return this.#options.vault.metadata(path, call).catch((error: unknown) => {
      if (!isKnownError(error, 'vault-missing')) throw error;
      return undefined;
    });
  }
}
