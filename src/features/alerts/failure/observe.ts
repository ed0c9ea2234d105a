/** Observes which ExternalSecrets of one mount fail to sync. */

import { LRUCache } from 'lru-cache';
import type { Call } from '../../../core/async/call.ts';
import { fallBackTo, isRecoverable } from '../../../core/async/interruption.ts';
import { isKnownError } from '../../../core/errors.ts';
import { type ClusterName, formatObjectName, type ObjectName } from '../../../core/names/names.ts';
import type { Cluster } from '../../../core/ports/cluster.ts';
import type { SecretSync, SyncFailure } from '../../../core/ports/secret-sync.ts';
import type { SyncProblem } from '../../../core/ports/sync-health.ts';
import type { WayBack } from '../../../keys/state/way-back.ts';
import { maxNamed } from './cards.ts';
import type { FailureState, MissingValues } from './incidents.ts';

export interface FailureSources {
  readonly vaultName: string;
  readonly cluster: Pick<Cluster, 'health'>;
  readonly secretSync: Pick<SecretSync, 'failures' | 'syncHealth'>;
  /** The ExternalSecrets that were merged and are waiting for their first value, which is not a failure. */
  readonly awaitingValues?: (call: Call) => Promise<ReadonlySet<string>>;
  /** The keys that an ExternalSecret reads but Vault lacks. Empty if nothing names the keys of a missing path. */
  readonly missingKeys?: (name: ObjectName, call: Call) => Promise<MissingValues | undefined>;
  readonly wayBack?: (failure: SyncFailure, call: Call) => Promise<WayBack | undefined>;
  readonly isFromGit?: (name: ObjectName) => boolean;
  /** Returns the names of the failures that have or may get a message about a new app. */
  readonly offerValues?: (
    failures: readonly SyncFailure[],
    call: Call,
  ) => Promise<ReadonlySet<string> | undefined> | undefined;
  /** The bot's own cluster, if several are configured. */
  readonly home?: ClusterName | undefined;
  /** Returns false for a failure that the observer of another mount reports. Default: this one reports all. */
  readonly reportsFailure?: ((failure: ObjectName) => boolean) | undefined;
}

export interface ObservedFailures extends Pick<FailureSources, 'home'> {
  readonly vault: string;
  readonly failures: readonly SyncFailure[];
  /** Those that are waiting for their first value. */
  readonly expected: readonly SyncFailure[];
  readonly missing: ReadonlyMap<string, MissingValues>;
  readonly waysBack?: ReadonlyMap<string, WayBack>;
  readonly fromGit: readonly string[];
  /** The problems of External Secrets and the stores at the same moment. They are only read if something fails. */
  readonly syncProblems: readonly SyncProblem[];
  readonly unreachable: readonly ClusterName[];
}

export class FailureObserver {
  /** The failing ExternalSecrets, whether or not they were reported. Undefined while they are unknown. */
  failing: readonly SyncFailure[] | undefined;
  /** Why they are unknown. It makes this pod unready. */
  problem: string | undefined;
  readonly #options: FailureSources;
  readonly #allMounts: readonly FailureSources[];
  /** Caches the missing keys by ExternalSecret, start time and cause, so that Vault is queried only once. */
  readonly #missing = new LRUCache<string, { readonly keys: MissingValues | undefined }>({ max: 100 });
  readonly #waysBack = new LRUCache<string, { readonly found: WayBack | undefined }>({ max: 100 });

  constructor(options: FailureSources, allMounts: readonly FailureSources[]) {
    this.#options = options;
    this.#allMounts = allMounts;
  }

  async observe(call: Call, state: FailureState): Promise<ObservedFailures | undefined> {
    const { cluster, home, vaultName: vault, isFromGit } = this.#options;
    const before = cluster.health();
    if (!before.ready) return undefined;
    const { failures, expected } = await this.#findFailures(call).catch((error: unknown) => {
      this.failing = undefined;
      // With several clusters, the error may come from a remote one, which must not make this pod unready.
      if (isKnownError(error) && home === undefined)
        this.problem = `can’t tell which ExternalSecrets are failing: ${error.problem}`;
      throw error;
    });
    [this.failing, this.problem] = [failures, undefined];
    const offered = await this.#findOffered(failures, state, call);
    const own = failures.filter((each) => !offered.includes(each));
    const missing = await this.#findMissing(own, call);
    const health =
      failures.length === 0 ? [] : this.#allMounts.flatMap(({ secretSync }) => secretSync.syncHealth());
    const syncProblems = health.flatMap(({ outages }) => outages.map(({ problem }) => problem));
    const unreachable = [before, cluster.health()].flatMap((each) => each.unreachable ?? []);
    return {
      vault,
      home,
      failures: own,
      expected: [...expected, ...offered],
      missing,
      waysBack: await this.#findWaysBack(
        own.filter((each) => mayNeedUndo(each, missing.get(formatObjectName(each)))),
        call,
      ),
      fromGit: own
        .filter((each) => missing.has(formatObjectName(each)) && isFromGit?.(each))
        .map(formatObjectName),
      syncProblems,
      unreachable,
    };
  }

  /** An ExternalSecret that an alert already lists keeps that alert. */
  async #findOffered(
    failures: readonly SyncFailure[],
    { incidents }: FailureState,
    call: Call,
  ): Promise<readonly SyncFailure[]> {
    const reported = new Set(incidents.flatMap(({ members }) => members.map(({ name }) => name)));
    const unreported = failures.filter((each) => !reported.has(formatObjectName(each)));
    const names = await this.#options.offerValues?.(unreported, call);
    return unreported.filter((each) => names?.has(formatObjectName(each)));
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
      const key = `${name} ${failure.since} ${failure.group}`;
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

  /** Vault is asked once for each failure. If it doesn't answer, the alert leaves out that advice. */
  async #findWaysBack(failures: readonly SyncFailure[], call: Call): Promise<ReadonlyMap<string, WayBack>> {
    const all = new Map<string, WayBack>();
    for (const failure of failures.slice(0, maxNamed)) {
      const name = formatObjectName(failure);
      const key = `${name} ${failure.since} ${failure.group}`;
      const known =
        this.#waysBack.get(key) ??
        (await this.#options
          .wayBack?.(failure, call)
          .then((found) => ({ found }), fallBackTo(undefined, call)));
      this.#waysBack.set(key, known);
      if (known?.found !== undefined) all.set(name, known.found);
    }
    return all;
  }

  async #findFailures(call: Call): Promise<Record<'failures' | 'expected', readonly SyncFailure[]>> {
    const { secretSync, reportsFailure = () => true } = this.#options;
    const failures = (await secretSync.failures(call)).filter(reportsFailure);
    const awaiting = failures.length === 0 ? undefined : await this.#options.awaitingValues?.(call);
    const isExpected = (each: SyncFailure): boolean => awaiting?.has(formatObjectName(each)) === true;
    return { failures: failures.filter((each) => !isExpected(each)), expected: failures.filter(isExpected) };
  }
}

/** No earlier version has a key that was never written, so the alert offers to provide that instead. */
function mayNeedUndo({ hasReadyStore }: SyncFailure, missing: MissingValues = []): boolean {
  return missing === 'lost' || (hasReadyStore === true && missing.length === 0);
}
