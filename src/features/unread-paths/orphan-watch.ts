/** Records each Secret of one mount that loses its ExternalSecret while a workload uses it, until that is repaired. */

import { isDeepStrictEqual } from 'node:util';
import { usersOfOrphan } from '../../changes/orphans/read.ts';
import { idOfOrphan, type OrphanedSecret, orphanedSecrets } from '../../changes/orphans/record.ts';
import type { Call } from '../../core/async/call.ts';
import { fallBackTo } from '../../core/async/interruption.ts';
import { locate, noFocus } from '../../core/names/locate.ts';
import { formatObjectName, type ObjectName } from '../../core/names/names.ts';
import { type Pod, startedAfter } from '../../core/ports/pods.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import { isDormant, isReconciled, type Workload } from '../../core/ports/workloads.ts';
import { everyWhileLeading, type Loop } from '../../engine/loops.ts';
import type { View } from '../../engine/operation.ts';
import { pathsOf } from '../../engine/permissions/visible-secrets.ts';
import type { StoredRecord } from '../../engine/records/records.ts';
import { type MountTaskOptions, mountTaskTimeoutMs } from '../../workflows/todo/task-options.ts';
import type { PathMemory } from './last-readers.ts';

interface Options extends Pick<MountTaskOptions, 'records' | 'role' | 'clock' | 'log'> {
  readonly ports: View;
}

type Source = Pick<OrphanedSecret, 'namespace' | 'name' | 'reader' | 'paths' | 'roles' | 'isKept'>;

/** Threat: a tenant fills the bot's namespace with Leases. The others wait until there is room. */
const maxRecords = 500;

/** Each look at a workload's pods is a request. */
const podCheckMs = 30_000;

/** It only reads the caches while every Secret has its ExternalSecret. */
export class OrphanWatch {
  readonly #options: Options;
  /** By Secret: what it was synced from, until it has a record or no longer needs one. */
  readonly #sources = new Map<string, Source>();
  /** The keys of `#sources` that none of the mount's ExternalSecrets writes now. */
  readonly #missed = new Set<string>();
  #tracked: readonly SyncedSecret[] | undefined;
  /** By Secret. Undefined until the records have been read. */
  #stored: Map<string, StoredRecord<OrphanedSecret>> | undefined;
  #isOutdated = false;
  #podsDueAt = 0;

  constructor(options: Options) {
    this.#options = options;
  }

  loop(): Loop {
    return everyWhileLeading(this.#options, {
      name: 'orphaned Secrets',
      everyMs: 2_000,
      timeoutMs: mountTaskTimeoutMs,
      isLeader: () => this.#options.role() === 'leader',
      forget: () => {
        this.#sources.clear();
        this.#missed.clear();
        this.#tracked = undefined;
        this.#stored = undefined;
      },
      work: (call) => this.check(call),
    });
  }

  /** Undefined until the records have been read. */
  get secrets(): readonly OrphanedSecret[] | undefined {
    return this.#stored && [...this.#stored.values()].map(({ record }) => record);
  }

  /** Adds what the previous leader last saw, because an ExternalSecret may be deleted while no pod leads. */
  recall(memories: readonly PathMemory[]): void {
    const reads = memories
      .filter(({ unreadSince }) => unreadSince === undefined)
      .flatMap(({ path, readers }) =>
        readers.map(({ namespace, name: reader, targetSecret: name }) => ({ namespace, name, reader, path })),
      );
    for (const [key, same] of Map.groupBy(reads, formatObjectName)) {
      const [first] = same;
      if (first === undefined || this.#sources.has(key)) continue;
      const { path: _path, ...names } = first;
      this.#sources.set(key, { ...names, paths: same.map(({ path }) => path), roles: [], isKept: false });
    }
    this.#tracked = undefined;
  }

  async check(call: Call): Promise<void> {
    if (!this.#options.ports.cluster.health().ready) return;
    this.#track();
    if (this.#isOutdated || this.#stored === undefined) this.#stored = await this.#load(call);
    const stored = this.#stored;
    // A request that fails or meets a conflict leaves this set, so that the next check reads the records again.
    this.#isOutdated = true;
    if (!(await this.#recordNew(stored, call))) return;
    await this.#forgetRepaired(stored, call);
    this.#isOutdated = false;
  }

  #track(): void {
    const readers = this.#options.ports.secretSync.externalSecrets();
    const before = this.#tracked;
    this.#tracked = readers;
    if (before !== undefined && haveSameSources(before, readers)) return;
    for (const key of this.#sources.keys()) this.#missed.add(key);
    for (const [key, writers] of Map.groupBy(readers, (each) => `${each.namespace}/${each.targetSecret}`)) {
      this.#missed.delete(key);
      const source = sourceOf(writers);
      if (source !== undefined) this.#sources.set(key, source);
    }
  }

  async #load(call: Call): Promise<Map<string, StoredRecord<OrphanedSecret>>> {
    const { records, ports } = this.#options;
    const { readable, rejected } = await records.of(orphanedSecrets).scan(call);
    // A pod that stops while it creates a record leaves it unsigned, and it would block the record's name.
    for (const { lease, problem } of rejected)
      if (problem === 'unsigned') await records.leases.remove(lease, call);
    const own = readable.filter(({ record }) => record.vault === ports.vault.identity);
    return new Map(own.map((each) => [formatObjectName(each.record), each]));
  }

  /** Returns false if another bot pod has changed the records. */
  async #recordNew(stored: Map<string, StoredRecord<OrphanedSecret>>, call: Call): Promise<boolean> {
    const { ports, records, clock } = this.#options;
    for (const key of this.#missed) {
      const source = this.#sources.get(key);
      if (source === undefined || !this.#sees(source) || this.#hasOtherStore(source)) continue;
      if (!stored.has(key) && usersOfOrphan(ports, source).length > 0) {
        if (stored.size >= maxRecords) continue;
        const record = { ...source, vault: ports.vault.identity, since: clock.now() };
        const kept = await records.of(orphanedSecrets).keep(record, call);
        if (kept === undefined) return false;
        stored.set(key, kept);
      }
      this.#sources.delete(key);
      this.#missed.delete(key);
    }
    return true;
  }

  async #forgetRepaired(stored: Map<string, StoredRecord<OrphanedSecret>>, call: Call): Promise<void> {
    const { ports, clock } = this.#options;
    const checksPods = clock.now() >= this.#podsDueAt;
    if (checksPods) this.#podsDueAt = clock.now() + podCheckMs;
    for (const [key, each] of stored) {
      if (!this.#sees(each.record)) continue;
      const users = usersOfOrphan(ports, each.record);
      if (users.length > 0 && !(checksPods && (await this.#isReplaced(each.record, users, call)))) continue;
      await this.#forget(each.record, call);
      stored.delete(key);
      // An ExternalSecret that is restored, and deleted again before it has synced, orphans the Secret again.
      if (!this.#sources.has(key) && ports.secretSync.externalSecret(readerOf(each.record))) {
        this.#sources.set(key, each.record);
        this.#tracked = undefined;
      }
    }
  }

  /** Reads the record again, because a dismissal may have changed it, and mustn't outlast it. */
  async #forget(secret: OrphanedSecret, call: Call): Promise<void> {
    const records = this.#options.records.of(orphanedSecrets);
    const newest = await records.get(call, idOfOrphan(secret));
    if (newest?.record !== undefined) await records.forget(newest, call);
  }

  #sees(secret: ObjectName): boolean {
    const { unreachable = [] } = this.#options.ports.cluster.health();
    return unreachable.every((name) => name !== locate(noFocus, secret).cluster);
  }

  /** A prune may remove the store first, and the ExternalSecret then no longer counts as one of the mount's. */
  #hasOtherStore({ namespace, name, reader }: Source): boolean {
    const owners = this.#options.ports.secretSync.secretOwners(namespace, reader);
    return owners.some(({ secret = name }) => secret === name);
  }

  /** Whether every workload has started without the ExternalSecret. Something else then makes the Secret, such as SOPS. */
  async #isReplaced(secret: OrphanedSecret, users: readonly Workload[], call: Call): Promise<boolean> {
    const active = users.filter((each) => !isDormant(each));
    if (secret.isKept || active.length === 0) return false;
    for (const workload of active) if (!(await this.#hasStartedSince(workload, secret, call))) return false;
    return true;
  }

  async #hasStartedSince(workload: Workload, { name, since }: OrphanedSecret, call: Call): Promise<boolean> {
    if (isReconciled(workload.kind)) return Date.parse(workload.appliedAt ?? '') > since;
    const all = await this.#options.ports.workloads.pods(workload, call).catch(fallBackTo([], call));
    const { older = [], newer = [] } = Object.groupBy(all, (pod) =>
      startedAfter(pod.createdAt, since) === 'yes' ? 'newer' : 'older',
    );
    return !older.some(({ phase }) => phase === 'active') && newer.some((pod) => hasStartedWith(pod, name));
  }
}

function readerOf({ namespace, reader }: Source): ObjectName {
  return { namespace, name: reader };
}

/** Undefined if none of the ExternalSecrets that write a Secret has ever done so. */
function sourceOf(writers: readonly SyncedSecret[]): Source | undefined {
  const synced = writers.filter((each) => each.refreshTime !== undefined && each.secretHolds !== 'nothing');
  const [first] = synced;
  return (
    first && {
      namespace: first.namespace,
      name: first.targetSecret,
      reader: first.name,
      paths: [...new Set(synced.flatMap(pathsOf))],
      roles: synced.flatMap(({ staticRoles = [] }) => staticRoles),
      isKept: synced.every(({ isOrphan, merges }) => isOrphan ?? merges),
    }
  );
}

/** Most changes to the list are refreshes, after which thousands of sources needn't be worked out again. */
function haveSameSources(before: readonly SyncedSecret[], after: readonly SyncedSecret[]): boolean {
  if (before === after) return true;
  const isSame = (each: SyncedSecret, at: number): boolean => {
    if (each === before[at]) return true;
    const source = sourceOf([each]);
    return source !== undefined && isDeepStrictEqual(source, sourceOf(before.slice(at, at + 1)));
  };
  return before.length === after.length && after.every(isSame);
}

/** If no container requires the Secret, any start counts: the pod no longer has the old value, and a restart costs nothing. */
function hasStartedWith({ containers }: Pod, secret: string): boolean {
  const users = containers.filter(({ references }) =>
    references.some((each) => each.secret === secret && each.isOptional !== true),
  );
  return (users.length > 0 ? users : containers).some(
    ({ runningSince, lastExit }) => (runningSince ?? lastExit) !== undefined,
  );
}
