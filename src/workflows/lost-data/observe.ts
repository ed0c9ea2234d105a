/** Observes whether one Vault is still the same cluster, and still has the newest versions that the bot has seen. */

import { isDeepStrictEqual } from 'node:util';
import type { Call } from '../../core/async/call.ts';
import { isRecoverable } from '../../core/async/interruption.ts';
import { mapConcurrently } from '../../core/async/map-concurrently.ts';
import type { Clock } from '../../core/clock.ts';
import { isKnownError, isVaultOutage } from '../../core/errors.ts';
import type { Cluster } from '../../core/ports/cluster.ts';
import type { SecretSync, SyncedSecret } from '../../core/ports/secret-sync.ts';
import type { Replica, Vault, VaultFault } from '../../core/ports/vault.ts';
import { uniqueBy } from '../../core/unique-by.ts';
import { pathsOf } from '../../engine/permissions/visible-secrets.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import { readConfirmation } from './open-losses.ts';
import {
  type DataObservation,
  type DataState,
  findOpenLoss,
  maxSeenVersions,
  type SeenVersion,
} from './record.ts';
import {
  fateOf,
  findLostVersion,
  fullPath,
  type MountedPath,
  newestVersions,
  type PathReading,
} from './versions.ts';

export interface DataMount {
  readonly vault: Pick<Vault, 'mount' | 'metadata'>;
  readonly cluster: Pick<Cluster, 'health'>;
  readonly secretSync: Pick<SecretSync, 'externalSecrets' | 'syncHealth'>;
  /** What commands and other tasks have read. Sends no request. */
  readonly cachedPaths: (call: Call) => Promise<readonly PathReading[]>;
}

export interface DataSources {
  readonly mounts: readonly DataMount[];
  readonly records: RecordStore;
  readonly instance: string | undefined;
  readonly clock: Clock;
}

/** A snapshot can be restored without an outage. Each probe adds one request to the audit log. */
const probeIntervalMs = 100_000;

const cacheIntervalMs = 10 * 60_000;

/** How long a standby may take to catch up with a write. */
const standbyLagMs = 3_000;

/** How many of the ExternalSecrets that have just synced are looked at. */
const maxSynced = 20;

interface NodePoll {
  readonly replicas: readonly Replica[];
  /** Whether Vault serves requests. */
  readonly evidence?: 'working' | 'unknown' | VaultFault;
}

export class DataObserver {
  readonly #sources: DataSources;
  /** The last poll. `ids` are the cluster IDs of the active nodes, or else of the standbys. */
  #nodes: { readonly hasActive: boolean; readonly ids: readonly string[] } | undefined;
  #isRequested = false;
  /** Whether a poll has found every node uninitialised, which shows a loss even if no earlier cluster ID is known. */
  #wasEmpty = false;
  /** Counts the events after which Vault may have other data. A comparison clears those from before its start. */
  #doubts = 1;
  #clearedDoubts = 0;
  #intactAt: number | undefined;
  #probedAt = Number.NEGATIVE_INFINITY;
  #cacheReadAt = Number.NEGATIVE_INFINITY;
  /** The ExternalSecrets of each mount at the last check. */
  #secrets: readonly (readonly SyncedSecret[])[] = [];

  constructor(sources: DataSources) {
    this.#sources = sources;
  }

  get isInDoubt(): boolean {
    return this.#clearedDoubts < this.#doubts;
  }

  /** The last time before which no Secret can have synced from a Vault with other data. */
  get intactAt(): number | undefined {
    return this.#intactAt;
  }

  /** Makes the next check compare every version, even if the bot sees no active node. */
  requestComparison(): void {
    this.#doubts += 1;
    this.#isRequested = true;
  }

  /** Takes each poll of the nodes. */
  noteNodes({ replicas, evidence }: NodePoll): void {
    const active = replicas.filter(({ state }) => state === 'active');
    const hasActive = active.length > 0;
    const ids = (hasActive ? active : replicas).flatMap(({ clusterId }) => clusterId ?? []);
    const nodes = { hasActive, hasFault: typeof evidence === 'object', ids };
    // Nothing syncs during an outage, so its start is more exact than the last comparison.
    const isClosed = replicas.some(({ state }) => state === 'sealed' || state === 'uninitialised');
    const hasStopped = this.#nodes === undefined ? isClosed : this.#nodes.hasActive && !this.isInDoubt;
    if (!hasActive && hasStopped) this.#intactAt = this.#sources.clock.now();
    if (!isDeepStrictEqual(nodes, this.#nodes)) this.#doubts += 1;
    this.#nodes = nodes;
    this.#wasEmpty ||= replicas.length > 0 && replicas.every(({ state }) => state === 'uninitialised');
  }

  forget(): void {
    [this.#nodes, this.#intactAt, this.#secrets, this.#wasEmpty] = [undefined, undefined, [], false];
    this.#doubts += 1;
  }

  async observe(call: Call, state: DataState): Promise<DataObservation | undefined> {
    const { records, instance } = this.#sources;
    const incident = findOpenLoss(state);
    if (incident !== undefined) {
      [this.#secrets, this.#wasEmpty] = [[], false];
      const confirmation = await readConfirmation(records, { instance, incident }, call);
      if (confirmation === undefined) return undefined;
      return { code: 'confirmed', by: confirmation.by, at: confirmation.at };
    }
    const nodes = this.#nodes;
    return nodes && (nodes.hasActive || this.#isRequested) ? this.#judge(state, nodes.ids, call) : undefined;
  }

  /** For an observer that is used once. It makes the monitor's routine check, so the monitor will find the same loss. */
  probe(replicas: readonly Replica[], state: DataState, call: Call): Promise<DataObservation | undefined> {
    this.noteNodes({ replicas, evidence: 'unknown' });
    [this.#clearedDoubts, this.#secrets] = [this.#doubts, this.#currentSecrets()];
    // A slow node looks unreachable, but may still answer the comparison.
    this.#isRequested = replicas.some(({ state }) => state === 'unreachable');
    return this.observe(call, state);
  }

  /** Returns the versions that Vault isn't known to have. Throws during an outage. */
  async findUnkept(seen: readonly SeenVersion[], call: Call): Promise<readonly SeenVersion[]> {
    const readings = await this.#read(seen, call);
    return seen.filter((each) => fateOf(each, readings) !== 'kept');
  }

  #currentSecrets(): readonly (readonly SyncedSecret[])[] {
    return this.#sources.mounts.map(({ cluster, secretSync }) =>
      cluster.health().ready ? secretSync.externalSecrets() : [],
    );
  }

  async #judge(state: DataState, ids: readonly string[], call: Call): Promise<DataObservation> {
    const clusterId = state.clusterId ?? ids[0];
    if (ids.length > 0 && ids.every((each) => each !== clusterId)) return { code: 'other-cluster' };
    if (state.clusterId === undefined && this.#wasEmpty && this.#hasServedSecrets())
      return { code: 'other-cluster' };
    const doubts = this.#doubts;
    const found = await this.#compare(state.versions, call);
    if ('lost' in found) return { code: 'older-data', ...found };
    this.#clearedDoubts = doubts;
    this.#isRequested &&= this.isInDoubt;
    return { code: 'intact', clusterId, ...found };
  }

  #hasServedSecrets(): boolean {
    return this.#currentSecrets().some((all) => all.some(({ refreshTime }) => refreshTime !== undefined));
  }

  async #compare(
    seen: readonly SeenVersion[],
    call: Call,
  ): Promise<{ readonly lost: SeenVersion } | { readonly versions: SeenVersion[] }> {
    const { clock } = this.#sources;
    const [now, startedAt] = [clock.monotonic(), clock.now()];
    const secrets = this.#currentSecrets();
    const fresh = [...this.#justSynced(secrets), ...(await this.#newerInCache(seen, call))];
    // A new version must not replace the evidence of a restore that came before it.
    const isProbeDue = fresh.length > 0 || now - this.#probedAt >= probeIntervalMs;
    const isDue = isProbeDue || this.isInDoubt;
    let readings = isDue ? await this.#readSample(seen, fresh, call) : [];
    if (seen.some((each) => ['deleted', 'rolled-back'].includes(fateOf(each, readings)))) {
      this.#doubts += 1;
      await clock.sleep(standbyLagMs, call.signal);
      readings = await this.#read([...seen, ...fresh], call);
      const lost = findLostVersion(seen, readings, (each) => this.#isInUse(each));
      if (lost !== undefined) return { lost };
    }
    this.#secrets = secrets;
    if (isProbeDue) this.#probedAt = now;
    const hasCompared = seen.length === 0 || readings.length > 0;
    if (hasCompared && isDue) this.#intactAt = startedAt;
    const unread = seen.filter((each) => fateOf(each, readings) === 'unread');
    return { versions: newestVersions(unread, readings) };
  }

  /** Without a doubt, the newest version stands for the others, unless Vault refuses to show it. */
  async #readSample(
    seen: readonly SeenVersion[],
    fresh: readonly MountedPath[],
    call: Call,
  ): Promise<readonly PathReading[]> {
    const [newest, ...older] = seen;
    if (this.isInDoubt || newest === undefined) return this.#read([...seen, ...fresh], call);
    const readings = await this.#read([newest, ...fresh], call);
    return fateOf(newest, readings) === 'unread' ? this.#read([...older, ...fresh], call) : readings;
  }

  /** A forced sync follows each write, whichever process made it. */
  #justSynced(secrets: readonly (readonly SyncedSecret[])[]): readonly MountedPath[] {
    return this.#sources.mounts.flatMap(({ vault: { mount } }, index) => {
      const [before = [], now = []] = [this.#secrets[index], secrets[index]];
      if (before === now) return [];
      const known = new Map(before.map((each) => [each.uid, each.syncedResourceVersion]));
      return now
        .filter((each) => known.get(each.uid) !== each.syncedResourceVersion)
        .toSorted((a, b) => (b.refreshTime ?? '').localeCompare(a.refreshTime ?? ''))
        .slice(0, maxSynced)
        .flatMap(pathsOf)
        .map((path) => ({ mount, path }));
    });
  }

  /** Finds writes from outside the bot. The cache may predate a restore, so it only suggests paths to read. */
  async #newerInCache(seen: readonly SeenVersion[], call: Call): Promise<readonly MountedPath[]> {
    const { clock, mounts } = this.#sources;
    if (clock.monotonic() - this.#cacheReadAt < cacheIntervalMs) return [];
    this.#cacheReadAt = clock.monotonic();
    const cached = await Promise.all(
      mounts.map(async (each) => newestVersions([], await each.cachedPaths(call))),
    );
    return cached.flat().filter(({ at }) => at > (seen[0]?.at ?? 0));
  }

  #isInUse({ mount, path }: MountedPath): boolean {
    return this.#sources.mounts.some(
      ({ vault, cluster, secretSync }) =>
        vault.mount === mount &&
        (!cluster.health().ready ||
          secretSync.externalSecrets().some((each) => pathsOf(each).includes(path))),
    );
  }

  /** Throws during an outage. Leaves out a path that Vault refuses, which would otherwise block every all-clear. */
  async #read(paths: readonly MountedPath[], call: Call): Promise<readonly PathReading[]> {
    const found = await mapConcurrently(
      uniqueBy(paths, fullPath),
      maxSeenVersions,
      async ({ mount, path }): Promise<readonly PathReading[]> => {
        const { vault } = this.#sources.mounts.find((each) => each.vault.mount === mount) ?? {};
        try {
          return vault === undefined ? [] : [{ mount, path, metadata: await vault.metadata(path, call) }];
        } catch (error) {
          if (isKnownError(error, 'vault-missing')) return [{ mount, path, metadata: undefined }];
          if (!isRecoverable(error, call) || isVaultOutage(error)) throw error;
          return [];
        }
      },
    );
    return found.flat();
  }
}
