/** Caches the Vault metadata of every path and static role, for lists, reminders and scheduled rotations. */

import type { Call } from '../../core/async/call.ts';
import { attempt } from '../../core/async/interruption.ts';
import type { Clock } from '../../core/clock.ts';
import { isKnownError } from '../../core/errors.ts';
import { isNameOf } from '../../core/names/locate.ts';
import { formatObjectName, type VaultPath } from '../../core/names/names.ts';
import { otherVaultName, type Viewpoint } from '../../core/ports/fleet.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import {
  credentialsPath,
  type SecretMetadata,
  type StaticRole,
  type StaticRoleStatus,
  type Vault,
} from '../../core/ports/vault.ts';
import { pathsOf } from '../../engine/permissions/visible-secrets.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import { rejectedError } from '../../engine/records/rejected.ts';
import { openLeaksIn } from '../leaks/leak-memory.ts';
import { hasLeakedPassword, isSameLeakedObject, LeakedObjects } from '../leaks/leaked-objects.ts';
import { LeakedPaths } from '../leaks/leaked-paths.ts';
import { readChanges } from '../metadata/changes.ts';
import { findErasedRecords } from '../metadata/erased.ts';
import type { StoredEntries } from '../metadata/lists.ts';
import type { RotationPolicy } from '../metadata/rotation-policy.ts';
import { readVersionRecords } from '../metadata/versions.ts';
import { RolePolicies, type RolePolicy, roleRotationPolicy } from '../records/role-policies.ts';
import type { WorkerPort } from '../selection/issuer-entries.ts';
import type { Catalog, CatalogRole } from './catalog.ts';
import { lacksComparison, type PathFacts, readPathFacts, withOpenLeaks } from './path-facts.ts';
import { type Coverage, type Freshness, joinCoverage, ReadCache } from './read-cache.ts';

type ReadSummary = Pick<Coverage, 'checked' | 'unreadable' | 'why'>;

export interface RotationReport extends ReadSummary {
  /** Sorted with the longest overdue first. */
  readonly overdue: readonly OverdueRotation[];
}

export interface DatedRoleRotation extends PathReaders {
  /** The database user. */
  readonly user: string;
  /** ISO 8601 */
  readonly at: string;
}

export interface DatedVersion {
  readonly path: VaultPath;
  /** The ExternalSecrets that read the path. */
  readonly names: readonly string[];
  readonly version: number;
  /** When the version was written (ISO 8601). */
  readonly at: string;
  /** The ID of the actor who wrote the version through the bot, or `?`. Undefined if it was written outside the bot. */
  readonly by?: string | undefined;
  /** The path's metadata, which says what the change was. */
  readonly metadata: StoredEntries;
}

interface VersionReport extends ReadSummary, Pick<Coverage, 'ageMs'> {
  readonly versions: readonly DatedVersion[];
}

/** `names` lists the ExternalSecrets that read the path or the role's password. */
export interface OverdueRotation extends RotationPolicy {
  readonly path: string;
  readonly names: readonly string[];
  /** Set if the value is a static role's password. `path` is then the role's credentials path. */
  readonly role?: StaticRole;
}

type PathReaders = Pick<OverdueRotation, 'names' | 'path'>;

/** Chooses which of the path's ExternalSecrets to name in messages and commands. */
export function preferredReader({ names, path }: PathReaders): string {
  // Prefer the ExternalSecret with the same name as the path.
  return names.find((name) => isNameOf(path, name)) ?? names[0] ?? '';
}

/** Returns the name to display, such as `media/jellyfin (+2)` if two more ExternalSecrets read the same path. */
export function overdueName(rotation: PathReaders): string {
  const others = rotation.names.length - 1;
  return others < 1 ? preferredReader(rotation) : `${preferredReader(rotation)} (+${others})`;
}

/** How many changes `latest` returns. */
const maxLatest = 10;

const maxPathsToReadAgain = 200;

interface CacheOptions extends Pick<Catalog, 'issuers' | 'loginChecks' | 'rotationsPerDay'> {
  readonly vault: Pick<
    Vault,
    'annotate' | 'identity' | 'mount' | 'metadata' | 'versionKeys' | 'staticRole' | 'writeCount'
  > &
    Catalog['vault'];
  readonly clock: Clock;
  readonly records: RecordStore;
  /** Undefined for the main Vault. */
  readonly vaultName?: string | undefined;
}

/** The caches of each running bot, which has one record store, by mount. Mounts may have the same paths. */
const caches = new WeakMap<RecordStore, Map<string, MetadataCache>>();

/** Returns the mount's cache, which commands and background tasks share. */
export function metadataCacheOf(
  options: Viewpoint &
    WorkerPort &
    Pick<CacheOptions, 'clock' | 'records'> & {
      readonly vault: Vault;
      readonly settings: Pick<Catalog, 'rotationsPerDay'>;
    },
): MetadataCache {
  const { vault, clock, records, fleet, view } = options;
  const byMount = caches.get(records) ?? new Map<string, MetadataCache>();
  const cache =
    byMount.get(vault.identity) ??
    new MetadataCache({
      vault,
      clock,
      records,
      vaultName: otherVaultName(fleet, view),
      issuers: options.worker?.issuers?.entries,
      loginChecks: options.worker?.logins?.checks,
      rotationsPerDay: options.settings.rotationsPerDay,
    });
  caches.set(records, byMount.set(vault.identity, cache));
  return cache;
}

/** Read errors are counted in the result of each method. An aborted call throws. */
export class MetadataCache {
  readonly leakedPaths: LeakedPaths;
  /** The paths whose records were found erased, until that is reported. `before` is what this process knew of one. */
  readonly erased = new Map<VaultPath, { readonly before?: PathFacts; readonly hasOpenLeak?: true }>();
  /** Called after a read has added to `erased`. */
  onErased: (() => void) | undefined;
  readonly #rolePolicies: RolePolicies;
  readonly #leaks: LeakedObjects;
  readonly #options: CacheOptions;
  readonly #paths: ReadCache<VaultPath, PathFacts>;
  readonly #roles: ReadCache<string, Pick<CatalogRole, 'role' | 'status'>>;

  constructor(options: CacheOptions) {
    const { vault, clock, records, vaultName } = options;
    this.#options = options;
    this.#leaks = new LeakedObjects(records);
    const { erased } = this;
    const onRestored = (path: VaultPath): void =>
      void erased.set(path, { ...erased.get(path), hasOpenLeak: true });
    this.leakedPaths = new LeakedPaths({ ...options, onRestored });
    this.#rolePolicies = new RolePolicies(records, vaultName);
    const source = { clock, writeCount: (path: string) => vault.writeCount(path) };
    this.#paths = new ReadCache<VaultPath, PathFacts>({
      ...source,
      isChanging: ({ metadata }) => mayBeInDelivery(metadata, clock.now()),
      isIncomplete: (facts, [path, readers]) => lacksComparison(facts, { path, readers }),
      read: async ([path, readers], before, call) => {
        const facts = await readPathFacts(vault, { path, readers }, before, call);
        if (before !== undefined && findErasedRecords(before.metadata, facts.metadata).length > 0) {
          erased.set(path, { before, ...erased.get(path) });
          this.onErased?.();
        }
        return facts;
      },
    });
    this.#roles = new ReadCache({
      ...source,
      async read([path, [reader]], _previous, call) {
        const role = reader?.staticRoles?.find((each) => credentialsPath(each) === path);
        if (role === undefined) throw new Error('a role was requested for a secret that doesn’t read it');
        return { role, status: await vault.staticRole(role, call) };
      },
    });
  }

  /** Returns what Vault says about every path and static role that these secrets read. */
  async catalog(secrets: readonly SyncedSecret[], call: Call, freshness?: Freshness): Promise<Catalog> {
    const { vault, issuers, loginChecks, rotationsPerDay } = this.#options;
    const [paths, roles] = await Promise.all([
      this.#paths.readAll(readersByPath(secrets), call, freshness),
      this.#readRoles(secrets, call, freshness),
    ]);
    return {
      ...joinCoverage([paths, roles]),
      paths: paths.found.map(({ path, readers, value: facts }) => ({ path, readers, facts })),
      roles: roles.found,
      identity: vault.identity,
      mount: vault.mount,
      issuers,
      loginChecks,
      rotationsPerDay,
      vault,
    };
  }

  /** Like `catalog`, and includes the open leaks that a path's metadata has lost. */
  async catalogWithLeaks(
    secrets: readonly SyncedSecret[],
    call: Call,
    freshness?: Freshness,
  ): Promise<Catalog> {
    const [catalog, memory] = await Promise.all([
      this.catalog(secrets, call, freshness),
      this.leakedPaths.readMemory(call),
    ]);
    if (!memory?.size) return catalog;
    const paths = catalog.paths.map((each) => ({
      ...each,
      facts: withOpenLeaks(each.facts, openLeaksIn(memory, each.path)),
    }));
    return { ...catalog, paths };
  }

  async overdue(
    secrets: readonly SyncedSecret[],
    call: Call,
    freshness?: Freshness,
  ): Promise<RotationReport> {
    const catalog = await this.catalog(secrets, call, freshness);
    const { checked, unreadable, why } = catalog;
    return { checked, unreadable, why, overdue: findOverdue(catalog, this.#options.clock.now()) };
  }

  /** A role whose policy or leak can't be read counts as unreadable. */
  async #readRoles(
    secrets: readonly SyncedSecret[],
    call: Call,
    freshness: Freshness | undefined,
  ): Promise<Coverage & { readonly found: readonly CatalogRole[] }> {
    const readers = readersByRole(secrets);
    if (readers.size === 0) return { ...joinCoverage([]), found: [] };
    const stored = await attempt(call, () =>
      Promise.all([this.#rolePolicies.list(call), this.#leaks.list(call)]),
    ).recover((error) => error);
    if (isKnownError(stored)) return { ...unreadablePaths([...readers.keys()], stored.problem), found: [] };
    const [policies, { leaks, rejectedRecordOf }] = stored;
    const leakName = (role: string) =>
      ({ kind: 'static-role', target: '', role, vault: this.#options.vaultName }) as const;
    const rejected = [...readers.keys()].flatMap((path) => {
      const policy = policies(path);
      const record = policy !== undefined && 'problem' in policy ? policy : rejectedRecordOf(leakName(path));
      return record === undefined ? [] : unreadablePaths([path], rejectedError(record).problem);
    });
    const { unread } = joinCoverage(rejected);
    const read = await this.#roles.readAll(
      new Map([...readers].filter(([path]) => !unread.has(path))),
      call,
      freshness,
    );
    const found = read.found.map(({ path, readers: all, value }): CatalogRole => {
      const policy = policies(path);
      const leak = leaks.find((each) => isSameLeakedObject(each, leakName(path)));
      const leakedAt = leak && hasLeakedPassword(leak, value.status) ? leak.reportedAt : undefined;
      if (policy === undefined || 'problem' in policy)
        return { path, readers: all, ...value, leakedAt, policy: undefined };
      // Names are also compared without their cluster, because a policy has none if it was saved before a second
      // cluster was configured.
      const named = all.filter((each) => isNameOf(policy.target, formatObjectName(each)));
      const ordered = [...new Set([...named, ...all])];
      return { path, readers: ordered, ...value, leakedAt, policy: roleRotationPolicy(policy, value.status) };
    });
    return { ...joinCoverage([read, ...rejected]), found };
  }

  /**
   * Returns a static role's rotation policy, or undefined if it has none. Throws API server errors and
   * record-rejected.
   */
  async rolePolicy(
    role: StaticRole,
    status: StaticRoleStatus,
    call: Call,
  ): Promise<RotationPolicy | undefined> {
    const policy = (await this.#rolePolicies.list(call))(credentialsPath(role));
    if (policy !== undefined && 'problem' in policy) throw rejectedError(policy);
    return policy && roleRotationPolicy(policy, status);
  }

  /** Saves a static role's rotation policy, or removes it if `days` is undefined. Throws API server errors. */
  async saveRolePolicy(
    { days, ...policy }: Omit<RolePolicy, 'days'> & { readonly days: number | undefined },
    call: Call,
  ): Promise<void> {
    if (days === undefined) await this.#rolePolicies.remove(policy.role, call);
    else await this.#rolePolicies.set({ ...policy, days }, call);
  }

  /**
   * Lists the versions written at or after `since`, newest first. A few paths are all read again. With more, a version
   * from another process can be missing, as in `latest`.
   */
  async written(secrets: readonly SyncedSecret[], since: number, call: Call): Promise<VersionReport> {
    const isFew = readersByPath(secrets).size <= maxPathsToReadAgain;
    const { versions, ageMs, ...summary } = await this.#versions(secrets, call, isFew ? { maxAgeMs: 0 } : {});
    return {
      ...summary,
      ageMs: isFew ? 0 : ageMs,
      versions: newestFirst(versions.filter(({ at }) => Date.parse(at) >= since)),
    };
  }

  /**
   * Lists the most recent versions, newest first. A version from another process that no ExternalSecret has synced yet
   * can be missing until its path is read again.
   */
  async latest(secrets: readonly SyncedSecret[], call: Call): Promise<VersionReport> {
    const { versions, ...summary } = await this.#versions(secrets, call);
    return { ...summary, versions: newestFirst(versions).slice(0, maxLatest) };
  }

  async #versions(
    secrets: readonly SyncedSecret[],
    call: Call,
    freshness?: Freshness,
  ): Promise<VersionReport> {
    const { found, checked, unreadable, why, ageMs } = await this.#paths.readAll(
      readersByPath(secrets),
      call,
      freshness,
    );
    const versions = found.flatMap(({ path, readers, value }) => {
      const names = readers.map(formatObjectName);
      return writtenVersions(value.metadata).map((each) => ({ ...each, path, names }));
    });
    return { checked, unreadable, why, ageMs, versions };
  }

  /** Lists when Vault last set each static role's password. */
  async lastRoleRotations(
    secrets: readonly SyncedSecret[],
    call: Call,
  ): Promise<ReadSummary & { readonly found: readonly DatedRoleRotation[] }> {
    const { found, checked, unreadable, why } = await this.#roles.readAll(readersByRole(secrets), call, {
      maxAgeMs: 0,
    });
    const rotations = found.map(({ path, readers, value: { status } }) => ({
      path,
      names: readers.map(formatObjectName),
      user: status.user,
      at: status.lastRotation,
    }));
    return { checked, unreadable, why, found: rotations };
  }
}

/** Lists the overdue rotations, the longest overdue first. */
export function findOverdue(
  { paths, roles }: Pick<Catalog, 'paths' | 'roles'>,
  now: number,
): readonly OverdueRotation[] {
  const isDue = ({ due }: RotationPolicy): boolean => Date.parse(due) <= now;
  return [
    ...paths.flatMap(({ path, readers, facts }) =>
      facts.policies.filter(isDue).map((each) => ({ ...each, path, names: readers.map(formatObjectName) })),
    ),
    ...roles.flatMap(({ path, role, readers, policy }) =>
      policy !== undefined && isDue(policy)
        ? { ...policy, path, role, names: readers.map(formatObjectName) }
        : [],
    ),
  ].toSorted((a, b) => a.due.localeCompare(b.due));
}

function unreadablePaths(paths: readonly string[], why: string): Coverage {
  return { checked: 0, unreadable: paths.length, why, pending: 0, unread: new Set(paths), ageMs: 0 };
}

function writtenVersions(metadata: SecretMetadata): readonly Omit<DatedVersion, keyof PathReaders>[] {
  const { versions } = metadata;
  const records = new Map(readVersionRecords(metadata).map((record) => [record.version, record]));
  return versions.map(({ version, createdTime: at }) => ({
    version,
    at,
    by: records.get(version)?.actor,
    metadata,
  }));
}

function newestFirst<T extends Pick<DatedVersion, 'at' | 'version'>>(versions: readonly T[]): readonly T[] {
  return versions.toSorted((a, b) => Date.parse(b.at) - Date.parse(a.at) || b.version - a.version);
}

function readersByPath(secrets: readonly SyncedSecret[]): ReadonlyMap<VaultPath, readonly SyncedSecret[]> {
  return readersBy(secrets, pathsOf);
}

function readersByRole(secrets: readonly SyncedSecret[]): ReadonlyMap<string, readonly SyncedSecret[]> {
  return readersBy(secrets, ({ staticRoles = [] }) => staticRoles.map(credentialsPath));
}

export function readersBy<Path extends string>(
  secrets: readonly SyncedSecret[],
  pathsOfSecret: (secret: SyncedSecret) => readonly Path[],
): ReadonlyMap<Path, readonly SyncedSecret[]> {
  const readers = new Map<Path, SyncedSecret[]>();
  for (const secret of secrets) {
    for (const path of pathsOfSecret(secret)) {
      const all = readers.get(path);
      if (all === undefined) readers.set(path, [secret]);
      else all.push(secret);
    }
  }
  return readers;
}

/** Few deliveries take longer. */
const longDeliveryMs = 10 * 60_000;

/** Whether an operation may still be verifying the newest version. */
function mayBeInDelivery(metadata: PathFacts['metadata'], now: number): boolean {
  const isRecent = Date.parse(metadata.versions.at(-1)?.createdTime ?? '') > now - longDeliveryMs;
  const change = isRecent ? readChanges(metadata).get(metadata.currentVersion) : undefined;
  return change?.outcome === 'unverified' && !change.skipsRestart;
}
