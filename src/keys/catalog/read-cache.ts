/** Caches one kind of answer from Vault for thousands of paths, without flooding Vault with requests. */

import pLimit from 'p-limit';
import type { Call } from '../../core/async/call.ts';
import { mapConcurrently } from '../../core/async/map-concurrently.ts';
import { untilAborted, waitAtMost } from '../../core/async/promises.ts';
import type { Clock } from '../../core/clock.ts';
import { isKnownError, isTransient } from '../../core/errors.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import { dayMs } from '../../core/time.ts';

export interface Freshness {
  /** Read a path again if its entry is this old, and wait for the answer. Set it before acting on the result. */
  readonly maxAgeMs?: number | undefined;
  /** Stop waiting for Vault after this long. The remaining paths are then `pending`, and are read in the background. */
  readonly waitMs?: number | undefined;
  /** Send no request, because Vault is known to be down. The paths that would need one are `pending`. */
  readonly isOffline?: boolean;
}

/** How complete and how fresh an answer about many paths is. */
export interface Coverage {
  /** How many paths were read, and how many could not be. A path that doesn't exist counts as read. */
  readonly checked: number;
  readonly unreadable: number;
  /** The reason for the first failed read. */
  readonly why?: string | undefined;
  /** How many paths are still being read. */
  readonly pending: number;
  /** The paths that are unreadable or pending. */
  readonly unread: ReadonlySet<string>;
  /** The age of the oldest entry. */
  readonly ageMs: number;
}

export function joinCoverage(parts: readonly Coverage[]): Coverage {
  const sum = (field: 'checked' | 'unreadable' | 'pending'): number =>
    parts.reduce((total, part) => total + part[field], 0);
  return {
    checked: sum('checked'),
    unreadable: sum('unreadable'),
    why: parts.find(({ why }) => why !== undefined)?.why,
    pending: sum('pending'),
    unread: new Set(parts.flatMap(({ unread }) => [...unread])),
    ageMs: Math.max(0, ...parts.map(({ ageMs }) => ageMs)),
  };
}

const maxConcurrentReads = 8;

const maxPathsPerSecond = 500;

const minLifetimeMs = 60_000;

/** The more paths a caller asks for, the older their entries may be: 15 minutes for ten thousand paths. */
const lifetimeMsPerPath = 90;

/** A caller that asks for more paths than this gets expired entries at once, and they are refreshed in the background. */
const maxPathsToRefreshFirst = 500;

/**
 * After this many outage or login errors in a row, the remaining paths are skipped.
 * Threat: sending ten thousand requests a minute to a Vault that is being unsealed.
 */
const maxOutageErrors = 16;

interface Entry<Value> {
  /** Undefined if the path doesn't exist, or there is a `problem`. */
  readonly value: Value | undefined;
  /** Why Vault refused the read. An outage is never cached. */
  readonly problem: string | undefined;
  /** When the read began, on the monotonic clock. */
  readonly readAt: number;
  /** How many reads had begun before this one. */
  readonly position: number;
  readonly writeCount: number;
  /**
   * The syncs of the path's ExternalSecrets that were known then. Any other probably means a new version.
   * Most paths have one, and a set would take more memory than the rest of the entry.
   */
  readonly syncs: string | ReadonlySet<string>;
}

interface Source<Path extends string, Value> {
  readonly clock: Clock;
  readonly writeCount: (path: Path) => number;
  /** Whether these ExternalSecrets need more than was read for others. */
  readonly isIncomplete?: (value: Value, wanted: Wanted<Path>) => boolean;
  /** Whether another process may be about to change the value, so that it has to be read every time. */
  readonly isChanging?: (value: Value) => boolean;
  /** Throws vault-missing if the path doesn't exist. */
  readonly read: (wanted: Wanted<Path>, previous: Value | undefined, call: Call) => Promise<Value>;
}

/** A path, and the ExternalSecrets that read it. */
type Wanted<Path> = readonly [path: Path, readers: readonly SyncedSecret[]];

/** One caller's pass over the paths that it needs to have read. */
interface Scan<Path> {
  readonly call: Call;
  /** How many reads had begun before the scan. */
  readonly position: number;
  /** The paths that have no answer yet. */
  readonly open: Set<Path>;
  /** The paths that an outage kept it from reading, with the reason. */
  readonly failed: Map<Path, string>;
  outageErrors: number;
  lastProblem: string;
}

export interface CachedValue<Path, Value> {
  readonly path: Path;
  readonly readers: readonly SyncedSecret[];
  readonly value: Value;
}

export class ReadCache<Path extends string, Value> {
  readonly #source: Source<Path, Value>;
  readonly #entries = new Map<Path, Entry<Value>>();
  readonly #running = new Map<Path, Promise<void>>();
  readonly #limit = pLimit(maxConcurrentReads);
  #second = { startedAt: Number.NEGATIVE_INFINITY, reads: 0 };
  #sweptAt: number;
  #readsBegun = 0;

  constructor(source: Source<Path, Value>) {
    this.#source = source;
    this.#sweptAt = source.clock.monotonic();
  }

  /** Returns the values of the paths that exist. Read errors are counted in the result. An aborted call throws. */
  async readAll(
    wanted: ReadonlyMap<Path, readonly SyncedSecret[]>,
    call: Call,
    { maxAgeMs, waitMs, isOffline }: Freshness = {},
  ): Promise<Coverage & { readonly found: readonly CachedValue<Path, Value>[] }> {
    const { clock } = this.#source;
    const now = clock.monotonic();
    this.#sweep(now);
    const { first, later } = this.#findDue(wanted, now, maxAgeMs);
    const position = this.#readsBegun;
    const scan = newScan(first, call, position);
    if (isOffline === true) return this.#collect(wanted, scan);
    const reading = this.#scan(first, scan);
    // Nobody waits for this. If it fails, the entries keep their age, which every answer reports.
    void reading.then(() => this.#scan(later, newScan(later, call, position))).catch(() => undefined);
    await (waitMs === undefined || first.length === 0 ? reading : waitAtMost(clock, waitMs, reading));
    return this.#collect(wanted, scan);
  }

  /** Returns the paths to read before answering, and those to refresh in the background. */
  #findDue(
    wanted: ReadonlyMap<Path, readonly SyncedSecret[]>,
    now: number,
    maxAgeMs: number | undefined,
  ): Record<'first' | 'later', readonly Wanted<Path>[]> {
    const lifetimeMs = maxAgeMs ?? Math.max(minLifetimeMs, wanted.size * lifetimeMsPerPath);
    const mayDefer = maxAgeMs === undefined && wanted.size > maxPathsToRefreshFirst;
    const first: Wanted<Path>[] = [];
    const later: Wanted<Path>[] = [];
    const expired = mayDefer ? later : first;
    for (const each of wanted) {
      const entry = this.#validEntry(each);
      if (entry === undefined || (entry.problem !== undefined && !mayDefer)) first.push(each);
      else if (this.#isChanging(entry)) first.push(each);
      else if (now - entry.readAt >= lifetimeMs) expired.push(each);
    }
    return { first, later };
  }

  #isChanging({ value }: Entry<Value>): boolean {
    return value !== undefined && this.#source.isChanging?.(value) === true;
  }

  #collect(
    wanted: ReadonlyMap<Path, readonly SyncedSecret[]>,
    { open, failed }: Scan<Path>,
  ): Coverage & { readonly found: readonly CachedValue<Path, Value>[] } {
    const now = this.#source.clock.monotonic();
    const found: CachedValue<Path, Value>[] = [];
    const problems = new Map(failed);
    let oldest = now;
    for (const [path, readers] of wanted) {
      const entry = open.has(path) || failed.has(path) ? undefined : this.#entries.get(path);
      if (entry === undefined) continue;
      oldest = Math.min(oldest, entry.readAt);
      if (entry.problem !== undefined) problems.set(path, entry.problem);
      if (entry.value !== undefined) found.push({ path, readers, value: entry.value });
    }
    const [why] = problems.values();
    const unread = new Set([...problems.keys(), ...open]);
    const counts = { checked: wanted.size - unread.size, unreadable: problems.size, pending: open.size };
    return { found, ...counts, why, unread, ageMs: now - oldest };
  }

  /** Returns the path's entry, unless there is a sign that the path has changed since, or it is incomplete. */
  #validEntry(wanted: Wanted<Path>): Entry<Value> | undefined {
    const [path, readers] = wanted;
    const entry = this.#entries.get(path);
    if (entry?.writeCount !== this.#source.writeCount(path)) return undefined;
    const { syncs, value } = entry;
    if (value !== undefined && this.#source.isIncomplete?.(value, wanted)) return undefined;
    const isKnown = (sync: string): boolean => (typeof syncs === 'string' ? syncs === sync : syncs.has(sync));
    return readers.every((reader) => isKnown(syncOf(reader))) ? entry : undefined;
  }

  async #scan(paths: readonly Wanted<Path>[], scan: Scan<Path>): Promise<void> {
    await mapConcurrently(paths, maxConcurrentReads, async (wanted) => {
      const [path] = wanted;
      if (scan.outageErrors >= maxOutageErrors) scan.failed.set(path, scan.lastProblem);
      else await this.#refresh(wanted, scan);
      scan.open.delete(path);
      scan.call.onRead?.(paths.length - scan.open.size, paths.length);
    });
  }

  /** Reads a path, unless another caller has done so since the scan began. */
  async #refresh(wanted: Wanted<Path>, scan: Scan<Path>): Promise<void> {
    const [path] = wanted;
    const running = this.#running.get(path);
    if (running !== undefined) await untilAborted(running, scan.call.signal);
    if ((this.#validEntry(wanted)?.position ?? -1) >= scan.position) return;
    const reading = this.#limit(() => this.#read(wanted, scan));
    const forget = (): void => void this.#running.delete(path);
    this.#running.set(path, reading.then(forget, forget));
    await reading;
  }

  async #read(wanted: Wanted<Path>, scan: Scan<Path>): Promise<void> {
    const { clock, writeCount, read } = this.#source;
    const [path, readers] = wanted;
    await this.#pace(scan.call);
    const previous = this.#entries.get(path);
    // Each user sees a different subset of a path's ExternalSecrets, so replacing the syncs would make another user's
    // look new. The write count is taken first, so that a write during the read invalidates the entry.
    const syncs = joinSyncs(previous?.syncs, readers);
    const [readAt, position, writes] = [clock.monotonic(), this.#readsBegun, writeCount(path)];
    const save = (value: Value | undefined, problem: string | undefined): void =>
      void this.#entries.set(path, { value, problem, readAt, position, writeCount: writes, syncs });
    this.#readsBegun += 1;
    try {
      save(await read(wanted, previous?.value, scan.call), undefined);
    } catch (error) {
      scan.call.signal.throwIfAborted();
      if (!isKnownError(error)) throw error;
      const { problem, code } = error;
      if (isTransient(error) || code === 'vault-login') {
        scan.outageErrors += 1;
        scan.lastProblem = problem;
        scan.failed.set(path, problem);
        return;
      }
      save(undefined, code === 'vault-missing' ? undefined : problem);
    }
    scan.outageErrors = 0;
  }

  async #pace({ signal }: Call): Promise<void> {
    const { clock } = this.#source;
    for (;;) {
      signal.throwIfAborted();
      const now = clock.monotonic();
      if (now - this.#second.startedAt >= 1_000) this.#second = { startedAt: now, reads: 0 };
      if (this.#second.reads < maxPathsPerSecond) break;
      await clock.sleep(this.#second.startedAt + 1_000 - now, signal);
    }
    this.#second.reads += 1;
  }

  /** Once a day, drops the entries that nobody has asked for, such as those of removed secrets. The daily pass still finds its own. */
  #sweep(now: number): void {
    if (now - this.#sweptAt < dayMs) return;
    this.#sweptAt = now;
    for (const [path, { readAt }] of this.#entries) if (now - readAt > 2 * dayMs) this.#entries.delete(path);
  }
}

function newScan<Path>(paths: readonly Wanted<Path>[], call: Call, position: number): Scan<Path> {
  const open = new Set(paths.map(([path]) => path));
  return { call, position, open, failed: new Map(), outageErrors: 0, lastProblem: '' };
}

function joinSyncs(
  earlier: Entry<unknown>['syncs'] | undefined,
  readers: readonly SyncedSecret[],
): Entry<unknown>['syncs'] {
  const all = new Set([
    ...(typeof earlier === 'string' ? [earlier] : (earlier ?? [])),
    ...readers.map(syncOf),
  ]);
  return all.size === 1 ? [...all].join() : all;
}

function syncOf({ uid, syncedResourceVersion }: SyncedSecret): string {
  return [uid, syncedResourceVersion].join(' ');
}
