/** In-memory storage for the mock Vault's KV v2 engine. */

/** One version, as KV v2 stores it. */
export interface KvVersion {
  readonly version: number;
  /** Absent once destroyed. */
  readonly data: KvData | undefined;
  /** The creation time in epoch milliseconds. */
  readonly at: number;
  /** The deletion time. With `delete_version_after` it is in the future, and the version is readable until then. */
  readonly deletedAt: number | undefined;
  readonly destroyed: boolean;
  /** Who wrote it. Only HashiCorp Vault reports this. */
  readonly who: string;
}

export interface KvEntry {
  readonly versions: Map<number, KvVersion>;
  current: number;
  /** The oldest version that is kept. As in the real engine, it is 0 until the first version is dropped. */
  oldest: number;
  readonly createdAt: number;
  updatedAt: number;
  /** Counts changes to the metadata itself. */
  metadataVersion: number;
  maxVersions: number;
  casRequired: boolean;
  metadataCasRequired?: boolean;
  /** In milliseconds; 0 if not set. */
  deleteVersionAfter: number;
  custom: Record<string, string> | undefined;
}

/** The result of a read. A deleted or destroyed version has only its number, and empty data. */
export interface ReadSecret {
  readonly version: number;
  readonly data: KvData;
  readonly deleted?: boolean;
}

interface KvConfig {
  maxVersions: number;
  casRequired: boolean;
  metadataCasRequired?: boolean;
  /** In milliseconds; 0 if not set. */
  deleteVersionAfter: number;
}

export interface KvChange {
  readonly path: string;
  readonly version: number;
  readonly what: 'written' | 'deleted' | 'undeleted' | 'destroyed' | 'annotated' | 'removed';
  readonly who: string;
}

interface KvWrite {
  readonly data: KvData;
  /** The check-and-set version, if the caller sent one. */
  readonly cas?: number;
  readonly who: string;
  /** The creation time, for seeding old versions. Default: now. */
  readonly at?: number;
}

const defaultMaxVersions = 10;

/** An error with Vault's message and HTTP status. */
export class KvRefusal extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** The contents of one KV v2 mount. */
export class KvStore {
  readonly config: KvConfig = { maxVersions: 20, casRequired: true, deleteVersionAfter: 0 };
  readonly #entries = new Map<string, KvEntry>();
  readonly #listeners = new Set<(change: KvChange) => void>();
  readonly #now: () => number;
  readonly #prefersPathLimit: () => boolean;

  constructor(now: () => number, prefersPathLimit: () => boolean = () => false) {
    this.#now = now;
    this.#prefersPathLimit = prefersPathLimit;
  }

  /** Calls the listener after each change. Returns a function that unsubscribes. */
  onChange(listener: (change: KvChange) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  paths(): readonly string[] {
    return [...this.#entries.keys()].toSorted();
  }

  entry(path: string): KvEntry | undefined {
    return this.#entries.get(path);
  }

  /** Whether a version can be read now. */
  isLive({ destroyed, deletedAt }: KvVersion): boolean {
    return !destroyed && (deletedAt === undefined || deletedAt > this.#now());
  }

  /** Names directly below a folder, sorted. Those that end in `/` are folders themselves. */
  list(folder: string): readonly string[] {
    const start = folder === '' ? '' : `${folder.replace(/\/$/, '')}/`;
    const below = this.paths().filter((path) => path.startsWith(start));
    return [...new Set(below.map((path) => path.slice(start.length).replace(/\/.*$/, '/')))].toSorted();
  }

  /** Reads a version, by default the newest. Returns undefined if it doesn't exist. */
  read(path: string, wanted?: number): ReadSecret | undefined {
    const entry = this.#entries.get(path);
    const found = entry?.versions.get(wanted ?? entry.current);
    if (found === undefined) return undefined;
    const { version, data } = found;
    return data === undefined || !this.isLive(found)
      ? { version, data: {}, deleted: true }
      : { version, data };
  }

  /** Replaces the whole secret with a new version. Throws KvRefusal. */
  write(path: string, write: KvWrite): KvVersion {
    this.#assertCas(this.#entries.get(path), write.cas);
    return this.#add(path, write);
  }

  /** Merges into the newest version. Undefined if there is none, or it was deleted. Throws KvRefusal. */
  patch(path: string, write: KvWrite): KvVersion | undefined {
    const entry = this.#entries.get(path);
    const newest = entry?.versions.get(entry.current);
    if (newest?.data === undefined || !this.isLive(newest)) return undefined;
    this.#assertCas(entry, write.cas);
    return this.#add(path, { ...write, data: mergePatch(newest.data, write.data) });
  }

  #assertCas(entry: KvEntry | undefined, cas: number | undefined): void {
    if (cas === undefined) {
      if (!this.config.casRequired && entry?.casRequired !== true) return;
      throw new KvRefusal(400, 'check-and-set parameter required for this call');
    }
    if (cas !== (entry?.current ?? 0)) {
      throw new KvRefusal(400, 'check-and-set parameter did not match the current version');
    }
  }

  #add(path: string, { data, who, at = this.#now() }: KvWrite): KvVersion {
    const entry = this.#getOrCreate(path, at);
    entry.current += 1;
    entry.updatedAt = at;
    const version = {
      version: entry.current,
      data,
      at,
      deletedAt: this.#expiry(entry, at),
      destroyed: false,
      who,
    };
    entry.versions.set(entry.current, version);
    this.#dropOld(entry);
    this.#notify({ path, version: entry.current, what: 'written', who });
    return version;
  }

  /**
   * Returns when a version that is written at `from` gets deleted automatically, or undefined if it never does. If
   * both the path and the mount set `delete_version_after`, the shorter one applies.
   */
  #expiry(entry: KvEntry, from: number): number | undefined {
    const settings = [entry.deleteVersionAfter, this.config.deleteVersionAfter].filter((each) => each > 0);
    return settings.length === 0 ? undefined : from + Math.min(...settings);
  }

  /** Drops the versions beyond `max_versions`. */
  #dropOld(entry: KvEntry): void {
    const mountLimit = entry.maxVersions > 0 && this.#prefersPathLimit() ? 0 : this.config.maxVersions;
    const most = Math.max(entry.maxVersions, mountLimit) || defaultMaxVersions;
    const oldest = entry.current - most + 1;
    if (oldest <= 1) return;
    entry.oldest = oldest;
    for (const version of entry.versions.keys()) if (version < oldest) entry.versions.delete(version);
  }

  /** Deletes, undeletes or destroys versions. Ignores those that don't exist. */
  mark(
    path: string,
    versions: readonly number[],
    what: 'deleted' | 'undeleted' | 'destroyed',
    who: string,
  ): void {
    const entry = this.#entries.get(path);
    if (entry === undefined) return;
    for (const number of versions) {
      const version = entry.versions.get(number);
      if (version === undefined || version.destroyed) continue;
      entry.versions.set(number, this.#marked(entry, version, what));
      this.#notify({ path, version: number, what, who });
    }
  }

  #marked(entry: KvEntry, version: KvVersion, what: 'deleted' | 'undeleted' | 'destroyed'): KvVersion {
    if (what === 'destroyed') return { ...version, data: undefined, destroyed: true };
    if (what === 'undeleted') return { ...version, deletedAt: this.#expiry(entry, this.#now()) };
    return this.isLive(version) ? { ...version, deletedAt: this.#now() } : version;
  }

  /** Changes metadata, and creates the path if `create` allows it. Returns whether it exists. */
  annotate(path: string, who: string, create: boolean, change: (entry: KvEntry) => void): boolean {
    if (!create && !this.#entries.has(path)) return false;
    const entry = this.#getOrCreate(path, this.#now());
    change(entry);
    entry.metadataVersion += 1;
    this.#notify({ path, version: entry.current, what: 'annotated', who });
    return true;
  }

  /** Removes a path with all its versions. */
  remove(path: string, who: string): void {
    if (this.#entries.delete(path)) this.#notify({ path, version: 0, what: 'removed', who });
  }

  #getOrCreate(path: string, at: number): KvEntry {
    const known = this.#entries.get(path);
    if (known !== undefined) return known;
    const entry: KvEntry = {
      versions: new Map(),
      current: 0,
      oldest: 0,
      createdAt: at,
      updatedAt: at,
      metadataVersion: 0,
      maxVersions: 0,
      casRequired: false,
      deleteVersionAfter: 0,
      custom: undefined,
    };
    this.#entries.set(path, entry);
    return entry;
  }

  #notify(change: KvChange): void {
    for (const listener of this.#listeners) listener(change);
  }
}

/** The data of a secret: JSON, usually strings. */
type KvData = Readonly<Record<string, unknown>>;

/** RFC 7386: null removes a key, objects are merged, anything else is replaced. */
function mergePatch(target: KvData, patch: KvData): KvData {
  const merged: Record<string, unknown> = { ...target };
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) delete merged[key];
    else if (isData(value)) merged[key] = mergePatch(isData(merged[key]) ? merged[key] : {}, value);
    else merged[key] = value;
  }
  return merged;
}

/** Whether a value is an object, as a KV secret's data must be. */
export function isData(value: unknown): value is KvData {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/**
 * Returns a secret's keys with null in place of every value, as Vault's `subkeys` endpoint does. `depth` limits how
 * many levels of nested objects are included, and 0 means no limit.
 */
export function subkeysOf(data: KvData, depth = 0): KvData {
  return Object.fromEntries(
    Object.entries(data).map(([key, value]) => [
      key,
      isData(value) && depth !== 1 ? subkeysOf(value, depth === 0 ? 0 : depth - 1) : null,
    ]),
  );
}
