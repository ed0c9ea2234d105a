/** Monitors ExternalSecrets for sync failures. */

import { LRUCache } from 'lru-cache';
import type { Call } from '../../core/async/call.ts';
import { isRecoverable } from '../../core/async/interruption.ts';
import type { Clock } from '../../core/clock.ts';
import { isKnownError } from '../../core/errors.ts';
import type { Log } from '../../core/log.ts';
import { locate, locateName, noFocus } from '../../core/names/locate.ts';
import { ClusterName, formatObjectName, type ObjectName } from '../../core/names/names.ts';
import type { Role } from '../../engine/leader-election.ts';
import { everyWhileLeading, type Loop } from '../../engine/loops.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import type { Cluster } from '../../ports/cluster.ts';
import type { SecretSync, SyncFailure } from '../../ports/secret-sync.ts';
import type { ReplyTarget, ThreadedSurface } from '../../ports/surface.ts';
import { timelineCard } from '../cards.ts';
import { IncidentStore, reconcileStored } from '../incident-store.ts';
import { duplicateFailureCard, failureCard, maxNamed } from './cards.ts';
import { withQualifiedMembers, withUnreachableFailures } from './clusters.ts';
import { FailureState, failureRecord, type MissingValues, updateFailures } from './incidents.ts';

export interface WatchFailuresOptions {
  readonly cluster: Pick<Cluster, 'health'>;
  readonly secretSync: Pick<SecretSync, 'failures'>;
  readonly records: RecordStore;
  readonly surface: ThreadedSurface;
  readonly place: ReplyTarget;
  readonly role: () => Role;
  /**
   * Whether an incident about a sealed or unreachable Vault is open. If so, the sync failures that Vault causes get
   * no alert of their own.
   */
  readonly hasSealIncident: () => boolean;
  /** Called when a failure that Vault may have caused is new, so that Vault is checked before it is reported. */
  readonly doubtVault: () => void;
  /** Returns a test for the failures that the alert about their store covers. */
  readonly storeAlerts: () => (failure: SyncFailure) => boolean;
  /**
   * The ExternalSecrets that were merged and are waiting for their first value, which is not a failure. Default:
   * none.
   */
  readonly awaitingValues?: (call: Call) => Promise<ReadonlySet<string>>;
  /** The keys that an ExternalSecret reads but Vault lacks. Empty if nothing names the keys of a missing path. */
  readonly missingKeys?: (name: ObjectName, call: Call) => Promise<MissingValues | undefined>;
  readonly clock: Clock;
  readonly log: Log;
  readonly pollMs: number;
  /** How long an ExternalSecret must fail before it is reported. */
  readonly graceMs: number;
  readonly stableMs: number;
  /** An ID that keeps this mount's stored incidents apart from those of other mounts. Undefined for the main mount. */
  readonly instance?: string | undefined;
  /** The bot's own cluster, if several are configured. */
  readonly home?: ClusterName | undefined;
  /** Returns false for a failure that the watch of another mount reports. Default: this watch reports all. */
  readonly reportsFailure?: ((failure: SyncFailure) => boolean) | undefined;
}

const maxPollMs = 10_000;

const checkTimeoutMs = 10_000;

/**
 * Reports failing ExternalSecrets, with one message per cause. Only the elected leader does this. Without the API
 * server there is no leader, but the status of ExternalSecrets is unknown then anyway.
 */
export class FailureWatch {
  readonly #options: WatchFailuresOptions;
  readonly #incidents: IncidentStore<FailureState>;
  /** Caches the missing keys by ExternalSecret and failure start time, so that Vault is queried only once. */
  readonly #missing = new LRUCache<string, { readonly keys: MissingValues | undefined }>({ max: 100 });
  #problem: string | undefined;
  #failing: readonly SyncFailure[] | undefined;

  constructor(options: WatchFailuresOptions) {
    this.#options = options;
    const { graceMs, stableMs } = options;
    this.#incidents = new IncidentStore({
      ...options,
      record: { ...failureRecord, instance: options.instance },
      reconcile: reconcileStored,
      cards: {
        incident: (_, incident) => failureCard(incident, { graceMs, stableMs }),
        entry: (entry, _, at) => timelineCard(entry, at),
        duplicate: duplicateFailureCard,
      },
    });
  }

  loops(): readonly Loop[] {
    return [
      everyWhileLeading(this.#options, {
        name: 'ExternalSecret monitoring',
        everyMs: Math.min(maxPollMs, this.#options.graceMs / 4),
        timeoutMs: checkTimeoutMs,
        isLeader: () => this.#incidents.isLeader(),
        work: (call) => this.#check(call),
        forget: () => {
          this.#failing = undefined;
        },
      }),
      ...this.#incidents.loops('ExternalSecret alerts'),
    ];
  }

  /** The number of failing ExternalSecrets, whether or not they were reported. */
  readings(): { readonly failing?: number } {
    return this.#incidents.isLeader() ? { failing: this.#failing?.length } : {};
  }

  /** The number of failing ExternalSecrets in one cluster. Undefined while it is unknown. */
  failingIn(cluster: ClusterName): number | undefined {
    if (!this.#incidents.isLeader()) return undefined;
    return this.#failing?.filter((each) => locate(noFocus, each).cluster === cluster).length;
  }

  /** Whether an ExternalSecret in this cluster is failing for this reason. Also true while that is unknown. */
  hasGroup(group: string, cluster: ClusterName | undefined): boolean {
    return (
      this.#failing?.some((each) => each.group === group && locate(noFocus, each).cluster === cluster) ?? true
    );
  }

  /** Whether an open incident reports failures for this reason in this cluster. */
  reportsGroup(group: string, cluster: ClusterName | undefined): boolean {
    return this.#incidents.state.incidents.some(
      (each) =>
        each.group === group &&
        each.calmSince === undefined &&
        each.members.some(({ name }) => locateName(noFocus, name).cluster === cluster),
    );
  }

  /** Describes why alerts aren't being published. */
  problems(): readonly string[] {
    // Report the problem only while this pod is the leader. Otherwise it is stale, because another pod now runs the
    // checks.
    const problem = this.#incidents.isLeader() ? this.#problem : undefined;
    return [...(problem === undefined ? [] : [problem]), ...this.#incidents.problems()];
  }

  /** Saves unsaved changes. Never throws. */
  flush(signal: AbortSignal): Promise<void> {
    return this.#incidents.flush(signal);
  }

  async #check(call: Call): Promise<void> {
    const { cluster, clock, hasSealIncident, graceMs, stableMs, home } = this.#options;
    const before = cluster.health();
    if (!before.ready) return;
    const { failures, expected } = await this.#findFailures(call).catch((error: unknown) => {
      this.#failing = undefined;
      // Setting `#problem` makes this pod unready, so do it only if there is a single cluster (`home` is undefined).
      // With several, the error may come from a remote cluster, which must not make this pod unready.
      if (isKnownError(error) && home === undefined)
        this.#problem = `can’t tell which ExternalSecrets are failing: ${error.problem}`;
      throw error;
    });
    this.#problem = undefined;
    const known = new Set(this.#failing?.map(({ group }) => group));
    if (failures.some(({ bySeal, group }) => bySeal && !known.has(group))) this.#options.doubtVault();
    this.#failing = failures;
    // Check the leadership again, because this pod may have lost it while it was waiting for the failures.
    if (!this.#incidents.isLeader()) return;
    const missing = await this.#findMissing(failures, call);
    const { own = [], covered = [] } = this.#splitByAlert(failures);
    const observation = {
      at: clock.now(),
      failures: own,
      expected: [...expected, ...covered],
      missing,
      hasSealIncident: hasSealIncident(),
    };
    const unreachable = [before, cluster.health()].flatMap((health) => health.unreachable ?? []);
    this.#incidents.update((stored) => {
      const state = withQualifiedMembers(stored, home);
      return updateFailures(state, withUnreachableFailures(observation, state, unreachable), {
        graceMs,
        stableMs,
      });
    });
  }

  /** If a failure was reported before its store stopped being Ready, it stays with that incident. */
  #splitByAlert(
    failures: readonly SyncFailure[],
  ): Partial<Record<'own' | 'covered', readonly SyncFailure[]>> {
    if (failures.length === 0) return {};
    const isCovered = this.#options.storeAlerts();
    return Object.groupBy(failures, (each) =>
      isCovered(each) && !this.reportsGroup(each.group, locate(noFocus, each).cluster) ? 'covered' : 'own',
    );
  }

  /** Looks up the missing keys of only the first few failures, because an alert offers to fix just one. */
  async #findMissing(
    failures: readonly SyncFailure[],
    call: Call,
  ): Promise<ReadonlyMap<string, MissingValues>> {
    const lacking = failures.filter(({ lacksValue }) => lacksValue === true).slice(0, maxNamed);
    const found = new Map<string, MissingValues>();
    for (const failure of lacking) {
      const name = formatObjectName(failure);
      const key = `${name} ${failure.since}`;
      try {
        const known = this.#missing.get(key) ?? { keys: await this.#options.missingKeys?.(failure, call) };
        this.#missing.set(key, known);
        if (known.keys !== undefined) found.set(name, known.keys);
      } catch (error) {
        // Send the alert anyway, without the buttons for the missing keys.
        if (!isRecoverable(error, call)) throw error;
      }
    }
    return found;
  }

  async #findFailures(call: Call): Promise<Record<'failures' | 'expected', readonly SyncFailure[]>> {
    const { secretSync, reportsFailure = () => true } = this.#options;
    const failures = (await secretSync.failures(call)).filter(reportsFailure);
    const awaiting = failures.length === 0 ? undefined : await this.#options.awaitingValues?.(call);
    const isExpected = (each: SyncFailure): boolean => awaiting?.has(formatObjectName(each)) === true;
    return { failures: failures.filter((each) => !isExpected(each)), expected: failures.filter(isExpected) };
  }
}
