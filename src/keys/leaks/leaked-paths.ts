/**
 * Keeps a record of each KV path with an open leak, so that the leak can be found once no ExternalSecret names the
 * path. A leak only closes on evidence in the path's metadata, or on a person's word. One that the metadata has lost is
 * put back from the memory of leaks. If the whole path is gone, the record stands in, even once the path is written again.
 */

import type { Call } from '../../core/async/call.ts';
import { attempt } from '../../core/async/interruption.ts';
import { mapConcurrently } from '../../core/async/map-concurrently.ts';
import type { Clock } from '../../core/clock.ts';
import { fallBackOn, isKnownError } from '../../core/errors.ts';
import { type Closed, closeByPerson, closeSurvey } from '../../core/evidence.ts';
import { utcDate } from '../../core/expiry-date.ts';
import type { Actor, KeyName, VaultPath } from '../../core/names/names.ts';
import { otherVaultName, type Viewpoint } from '../../core/ports/fleet.ts';
import type { SecretSync } from '../../core/ports/secret-sync.ts';
import type { SecretMetadata, Vault } from '../../core/ports/vault.ts';
import { dayMs } from '../../core/time.ts';
import { pathsOf } from '../../engine/permissions/visible-secrets.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import { previewHistory, updateHistory } from '../metadata/update.ts';
import { openLeaksPatch, type PastLeak, readOpenLeaks } from '../metadata/values/past-leaks.ts';
import type { WorkerPort } from '../selection/issuer-entries.ts';
import { findUnreplacedLeaks } from '../state/leaks-in-use.ts';
import type { KeyWork } from '../state/open-work.ts';
import type { PathSetup } from '../state/read-evidence.ts';
import { findUnrevokedLeaks, hasRevokedLeakSince } from '../state/unrevoked-leaks.ts';
import { type CopiedLeak, type CopySurvey, findCopiedLeaks } from './leak-copies.ts';
import {
  type MountMemory,
  openLeaksIn,
  type PathUpdate,
  readLeakMemory,
  saveLeakMemory,
} from './leak-memory.ts';
import { LeakedObjects, type LeakedPathName, type LeakedPathRecord } from './leaked-objects.ts';
import {
  findOpenFacts,
  isAnsweredBy,
  isSameRecord,
  keysInUse,
  type LeakAnswers,
  withAnswers,
  withLeaksOf,
  withMetadata,
} from './path-record.ts';

interface Options extends PathSetup {
  readonly vault: Pick<Vault, 'annotate' | 'metadata' | 'mount' | 'versionKeys'>;
  readonly records: RecordStore;
  /** Undefined for the main Vault. */
  readonly vaultName?: string | undefined;
  /** Called when an open leak was put back into a path's metadata. */
  readonly onRestored?: (path: VaultPath) => void;
}

/** A path whose record shows more than the metadata of the paths in use, mostly because it is unread or gone. */
export interface OrphanedPath {
  readonly record: LeakedPathRecord;
  /** Undefined if it is gone, or if there is a `problem`. */
  readonly metadata?: SecretMetadata | undefined;
  readonly problem?: string;
  readonly leaks: readonly (Pick<KeyWork, 'key' | 'date'> & Partial<Pick<KeyWork, 'version'>>)[];
  /** Where an app may still get a leaked value that has been revoked. */
  readonly copies: readonly CopiedLeak[];
  /** The keys with such a value that the bot can't find anywhere, and has never seen replaced. */
  readonly untraced: readonly KeyName[];
}

export function hasLostMetadata({ metadata, problem }: OrphanedPath): boolean {
  return metadata === undefined && problem === undefined;
}

interface TrackedPath extends LeakAnswers {
  readonly path: VaultPath;
  /** The ExternalSecret that reads it. */
  readonly target: string;
  readonly by: Actor;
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

interface Review {
  readonly record: LeakedPathRecord;
  /** Absent while a leak is open. */
  readonly closed?: Closed | undefined;
  readonly facts: Pick<PathUpdate, 'open' | 'wasOpen'>;
}

function ignoreKnown(error: unknown): undefined {
  if (!isKnownError(error)) throw error;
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

  nameOf(path: VaultPath): LeakedPathName {
    return { kind: 'kv-path', vault: this.#options.vaultName, mount: this.#options.vault.mount, path };
  }

  async readMemory(call: Call): Promise<MountMemory> {
    const { vault, records, vaultName: instance } = this.#options;
    const memory = await readLeakMemory({ records, instance }, call).catch(ignoreKnown);
    return (
      memory &&
      new Map(memory.paths.filter(({ mount }) => mount === vault.mount).map((each) => [each.path, each]))
    );
  }

  /** Creates, updates or removes the path's record, and returns the update for the memory. Safe to repeat. */
  async track(tracked: TrackedPath, memory: MountMemory, context: TrackingContext): Promise<PathUpdate> {
    const { path, target, by } = tracked;
    const { clock, call } = context;
    const name = this.nameOf(path);
    const blank = {
      ...name,
      target,
      by,
      keys: [],
      scopes: [path],
      reportedAt: new Date(clock.now()).toISOString(),
    };
    let facts: Review['facts'] = {};
    await this.#objects.changePath(name, call, async (before) => {
      const metadata = await this.#restore(before ?? blank, memory, call);
      const review = await this.#review(before ?? blank, tracked, { metadata, memory }, context);
      facts = review.facts;
      // A mistaken confirmation can only be withdrawn while the record exists.
      if (review.closed && !(metadata && hasRevokedLeakSince(metadata, utcDate(clock.now() - dayMs))))
        return review.closed;
      const after = { ...review.record, by, ...(!review.closed && { unused: review.record.unused ?? [] }) };
      return before && isSameRecord(before, after) ? undefined : after;
    });
    return { mount: name.mount, path, target, ...facts };
  }

  /** Reads the metadata, after putting back the open leaks that it has lost. */
  async #restore(
    record: LeakedPathRecord,
    memory: MountMemory,
    call: Call,
  ): Promise<SecretMetadata | undefined> {
    const { vault, onRestored } = this.#options;
    const stored = await this.#readMetadata(record.path, call);
    const findLost = (known: MountMemory): readonly PastLeak[] => {
      const open = stored && findOpenFacts(record, stored, known);
      return open && Object.keys(openLeaksPatch(stored, open)).length > 0 ? open : [];
    };
    // The report may have been withdrawn since the memory was read.
    const open = findLost(memory).length === 0 ? [] : findLost((await this.readMemory(call)) ?? memory);
    if (stored === undefined || open.length === 0) return stored;
    await updateHistory({ vault, call }, record.path, (each) => openLeaksPatch(each, open));
    onRestored?.(record.path);
    return previewHistory(stored, openLeaksPatch(stored, open));
  }

  async #review(
    before: LeakedPathRecord,
    tracked: TrackedPath,
    { metadata, memory }: { readonly metadata: SecretMetadata | undefined; readonly memory: MountMemory },
    context: TrackingContext,
  ): Promise<Review> {
    const { path, target } = tracked;
    const setup = this.#setupOf(path);
    const known = withAnswers(before, tracked);
    const wasOpen = openLeaksIn(memory, path);
    if (metadata === undefined) {
      const closed = await this.#close(known, tracked, context);
      return { record: known, closed, facts: closed ? { wasOpen } : {} };
    }
    const record = withMetadata({ ...known, target }, setup, metadata);
    const open = readOpenLeaks(metadata, [
      ...findUnrevokedLeaks(setup, metadata),
      ...findUnreplacedLeaks(setup, metadata),
    ]);
    if (
      !isAnsweredBy(known, metadata, memory, tracked.withdrawn) &&
      !(await this.#close(known, tracked, context))
    )
      return { record: withLeaksOf(known, record), facts: { open } };
    const closed = await this.#close(record, tracked, context);
    return { record, closed, facts: { wasOpen, open: closed ? [] : open } };
  }

  /** Every leaked value must be revoked or retired, and every key that still had one must have been traced to a new value. */
  async #close(
    record: LeakedPathRecord,
    { by, revoked, withdrawn, unused }: TrackedPath,
    { secretSync, call }: TrackingContext,
  ): Promise<Closed | undefined> {
    if (record.keys.length > 0) return undefined;
    const { found, checked, gaps } = await this.#findCopies(record, secretSync, call);
    const open = found.filter(({ dismissal }) => dismissal === undefined);
    const closed = closeSurvey<unknown>({ found: open, checked: [record, ...checked], gaps });
    return closed && (revoked ?? withdrawn ?? unused) ? closeByPerson(by) : closed;
  }

  /** Tracks the paths, and updates the memory. By default it ignores a failure, which the leader makes up for. */
  async tidy(
    paths: readonly TrackedPath[],
    context: TrackingContext,
    onError: (error: unknown) => undefined = ignoreKnown,
  ): Promise<void> {
    if (paths.length === 0) return;
    const { records, vaultName: instance } = this.#options;
    const { clock, call } = context;
    const memory = await this.readMemory(call);
    const all = await mapConcurrently(paths, maxConcurrentReads, (each) =>
      this.track(each, memory, context).catch(onError),
    );
    const updates = all.filter((each) => each !== undefined);
    await saveLeakMemory({ records, instance, clock }, updates, call, paths[0]?.by).catch(ignoreKnown);
  }

  /** Saves a person's word. Throws Vault's and the API server's errors. */
  confirm(tracked: TrackedPath, context: TrackingContext): Promise<void> {
    return this.tidy([tracked], context, (error) => {
      throw error;
    });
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
    if (own.length === 0) return [];
    const inUse = new Set(secretSync.externalSecrets().flatMap(pathsOf));
    const memory = await this.readMemory(call);
    const found = await mapConcurrently(own, maxConcurrentReads, (each) =>
      this.#readOrphaned(each, memory, secretSync, call),
    );
    return found.flatMap((each) => {
      if (!inUse.has(each.record.path) || hasLostMetadata(each)) return each;
      const copies = each.copies.filter(({ next, isCovered }) => next === 'confirm' && !isCovered);
      return copies.length === 0 ? [] : { ...each, leaks: [], copies, untraced: [] };
    });
  }

  async #readOrphaned(
    record: LeakedPathRecord,
    memory: MountMemory,
    secretSync: TrackingContext['secretSync'],
    call: Call,
  ): Promise<OrphanedPath> {
    const { path, keys, reportedAt: date } = record;
    const recorded = keys.map((key) => ({ key, date }));
    return attempt(call, async () => {
      const stored = await this.#readMetadata(path, call);
      const restored = stored && previewHistory(stored, openLeaksPatch(stored, openLeaksIn(memory, path)));
      const metadata = restored && isAnsweredBy(record, restored, memory) ? restored : undefined;
      const leaks = metadata ? this.#leaksIn(path, metadata) : recorded;
      const current = metadata ? withMetadata(record, this.#setupOf(path), metadata) : record;
      const { found, gaps } = await this.#findCopies({ ...current, reportedAt: date }, secretSync, call);
      return { record, metadata, leaks, copies: found, untraced: gaps };
    }).recover((error) => ({ record, problem: error.problem, leaks: recorded, copies: [], untraced: [] }));
  }

  /** A value is only followed once it is revoked, because that comes first. */
  async #findCopies(
    record: LeakedPathRecord,
    secretSync: TrackingContext['secretSync'],
    call: Call,
  ): Promise<CopySurvey> {
    const keys = keysInUse(record).filter((key) => !record.keys.includes(key));
    if (keys.length === 0) return { found: [], checked: [], gaps: [] };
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
    return this.#options.vault.metadata(path, call).catch(fallBackOn(['vault-missing'], undefined));
  }
}
