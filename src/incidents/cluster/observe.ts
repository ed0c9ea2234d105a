/** Monitors whether the bot can watch each of several clusters. */

import type { Clock } from '../../core/clock.ts';
import type { Log } from '../../core/log.ts';
import type { Role } from '../../engine/leader-election.ts';
import { everyWhileLeading, type Loop } from '../../engine/loops.ts';
import type { Fleet } from '../../engine/operation.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import type { Cluster } from '../../ports/cluster.ts';
import { viewOfMount } from '../../ports/fleet.ts';
import type { ReplyTarget, ThreadedSurface } from '../../ports/surface.ts';
import { timelineCard } from '../cards.ts';
import { IncidentStore, reconcileStored } from '../incident-store.ts';
import { clusterCard, duplicateClusterCard } from './cards.ts';
import {
  type ClusterOutage,
  type ClusterRules,
  type ClusterState,
  clusterRecord,
  updateClusters,
} from './incidents.ts';

export interface WatchClustersOptions extends ClusterRules {
  readonly clusters: readonly string[];
  /** The cluster port of each KV mount. Each port reports the health of all the clusters that use that mount. */
  readonly views: readonly Pick<Cluster, 'health'>[];
  readonly records: RecordStore;
  readonly surface: ThreadedSurface;
  readonly place: ReplyTarget;
  readonly role: () => Role;
  readonly clock: Clock;
  readonly log: Log;
  readonly pollMs: number;
}

/** Returns the clusters that the bot can't watch right now, each with a reason. Makes no request. */
export function unavailableClusters(views: readonly Pick<Cluster, 'health'>[]): ReadonlyMap<string, string> {
  return new Map(
    views.flatMap((view) => {
      const { unreachable = [], problemByCluster } = view.health();
      return unreachable.map(
        (name) => [name, problemByCluster?.get(name) ?? 'its resources haven’t been loaded'] as const,
      );
    }),
  );
}

/** Whether the bot can watch each cluster right now. */
export function clusterAvailability(fleet: Fleet): ReadonlyMap<string, boolean> {
  const unavailable = unavailableClusters(
    fleet.mounts.map((mount) => fleet.viewOf(viewOfMount(mount)).cluster),
  );
  return new Map(fleet.clusters.map((name) => [name, !unavailable.has(name)]));
}

const maxPollMs = 10_000;

/** Posts an alert if a cluster stays unavailable, and updates it when the cluster is back. Only the leader does this. */
export class ClusterWatch {
  readonly #options: WatchClustersOptions;
  readonly #incidents: IncidentStore<ClusterState>;
  #outages: ReadonlyMap<string, ClusterOutage> = new Map();

  constructor(options: WatchClustersOptions) {
    this.#options = options;
    this.#incidents = new IncidentStore({
      ...options,
      record: clusterRecord,
      reconcile: reconcileStored,
      cards: {
        incident: (_, incident) => clusterCard(incident, options.graceMs),
        entry: (entry, _, at) => timelineCard(entry, at),
        duplicate: duplicateClusterCard,
      },
    });
  }

  loops(): readonly Loop[] {
    return [
      everyWhileLeading(this.#options, {
        name: 'cluster monitoring',
        everyMs: Math.min(maxPollMs, this.#options.graceMs / 4),
        timeoutMs: maxPollMs,
        isLeader: () => this.#incidents.isLeader(),
        work: async () => this.#check(),
        forget: () => {
          this.#outages = new Map();
        },
      }),
      ...this.#incidents.loops('cluster alerts'),
    ];
  }

  /**
   * Describes why alerts aren't being published. Unavailable clusters aren't listed, because any entry here makes
   * this bot pod unready.
   */
  problems(): readonly string[] {
    return this.#incidents.problems();
  }

  /** Saves unsaved changes. Never throws. */
  flush(signal: AbortSignal): Promise<void> {
    return this.#incidents.flush(signal);
  }

  #check(): void {
    const { views, clusters, clock } = this.#options;
    const at = clock.now();
    const outages = new Map(
      [...unavailableClusters(views)].map(([name, why]) => [
        name,
        { why, since: this.#outages.get(name)?.since ?? at },
      ]),
    );
    this.#outages = outages;
    this.#incidents.update((state) =>
      updateClusters(state, { at, configured: clusters, outages }, this.#options),
    );
  }
}
