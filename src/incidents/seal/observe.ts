/** Monitors Vault and its nodes for incidents. */

import type { Card } from '../../core/cards/card.ts';
import { targetCommandsInCard } from '../../core/cards/commands.ts';
import type { Clock } from '../../core/clock.ts';
import type { Log } from '../../core/log.ts';
import type { Actor, ClusterName } from '../../core/names/names.ts';
import { describeDuration } from '../../core/time.ts';
import type { Role } from '../../engine/leader-election.ts';
import type { Loop } from '../../engine/loops.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import type { Cluster } from '../../ports/cluster.ts';
import type { ReplyTarget, ThreadedSurface } from '../../ports/surface.ts';
import type { Replica, Vault, VaultFault } from '../../ports/vault.ts';
import { IncidentStore } from '../incident-store.ts';
import { aboutVault } from '../named-vault.ts';
import { ResyncLoop, type ResyncPort, type ResyncTimings } from '../resync/resync.ts';
import { duplicateSealCard, sealCard, sealEntryCard } from './cards.ts';
import { debounceReplicas, emptyPollHistory } from './debounce.ts';
import { type ServiceEvidence, VaultEvidence } from './evidence.ts';
import { type Observation, updateSeals } from './incidents.ts';
import { nextRefreshes } from './next-refreshes.ts';
import { reconcileSeals } from './reconcile.ts';
import {
  earliestEffectOf,
  findOpenIncident,
  type ObservedReplica,
  type SealState,
  type SecretsDue,
  sealRecord,
} from './state.ts';
import { hideFaultIncident, restoreFaultIncident } from './stored-faults.ts';

export interface WatchSealsOptions {
  readonly vault: Pick<Vault, 'replicas' | 'fault'>;
  readonly cluster: Pick<Cluster, 'health'>;
  readonly secretSync: ResyncPort;
  readonly records: RecordStore;
  readonly surface: ThreadedSurface;
  readonly place: ReplyTarget;
  /** The unseal key holders. */
  readonly mention: readonly Actor[];
  readonly role: () => Role;
  readonly clock: Clock;
  readonly log: Log;
  readonly pollMs: number;
  /** How long all nodes must be healthy before an incident ends. */
  readonly stableMs: number;
  /** How long an ExternalSecret must fail before it is reported. Vault's requests get a quarter of that. */
  readonly failingMs: number;
  readonly resyncTimings?: Partial<ResyncTimings>;
  /** An ID that keeps this Vault's stored incidents apart from those of other Vaults. Undefined for the main Vault. */
  readonly instance?: string | undefined;
  /** The Vault's name in alerts. Undefined if there is only one. */
  readonly shownName?: string | undefined;
  /** The bot's own cluster, if several are configured. A node with an in-cluster URL can only run there. */
  readonly home?: ClusterName | undefined;
}

/** The bot's own token and its rate limit say nothing about External Secrets. */
function reachOf({ cause }: VaultFault): 'login' | 'everything' | undefined {
  if (cause === 'token-refused' || cause === 'rate-limited') return undefined;
  return cause === 'login-refused' ? 'login' : 'everything';
}

const dueIntervalMs = 30_000;

/** Keeps the alert about failing requests within a minute of their start. */
const maxConfirmMs = 15_000;

/** Polls Vault's nodes, publishes incidents about them, and starts the resync after an unseal. */
export class SealWatch {
  readonly #options: WatchSealsOptions;
  readonly #incidents: IncidentStore<SealState>;
  readonly #resyncLoop: ResyncLoop;
  readonly #evidence: VaultEvidence;
  /** The configured URL of each node, by name. */
  readonly #addresses = new Map<string, string>();
  #history = emptyPollHistory;
  /** Whether this process has seen all nodes healthy since it started monitoring. */
  #hasSeenHealthy = false;
  #lastPoll: number | undefined;
  #lastDue = Number.NEGATIVE_INFINITY;

  constructor(options: WatchSealsOptions) {
    this.#options = options;
    const { mention, stableMs, instance, shownName, cluster, home } = options;
    const named = (card: Card): Card => aboutVault(shownName, targetCommandsInCard(card, { cluster: home }));
    const addresses = this.#addresses;
    this.#incidents = new IncidentStore({
      ...options,
      record: { ...sealRecord, instance },
      reconcile: reconcileSeals,
      storedForm: { write: hideFaultIncident, read: restoreFaultIncident },
      cards: {
        incident: (state, incident) =>
          named(
            sealCard(state, incident, {
              mention,
              addresses,
              stableMs,
              unreachable: cluster.health().unreachable,
            }),
          ),
        entry: (entry, state, at) => named(sealEntryCard(entry, state, { at, mention, addresses })),
        duplicate: (incident) => named(duplicateSealCard(incident)),
      },
    });
    this.#resyncLoop = new ResyncLoop(options, this.#incidents);
    this.#evidence = new VaultEvidence({
      ...options,
      confirmMs: Math.min(maxConfirmMs, options.failingMs / 4),
    });
  }

  loops(): readonly Loop[] {
    return [
      { name: 'seal monitoring', run: (signal) => this.#poll(signal) },
      ...this.#incidents.loops('seal alerts'),
      { name: 'resyncing after an unseal', run: (signal) => this.#resyncLoop.run(signal) },
    ];
  }

  /**
   * Whether an incident about this Vault is open, in which case the ExternalSecret failures that Vault causes need no
   * alert of their own. Also true while this pod doesn't know Vault's state yet.
   */
  explainsFailures(): boolean {
    return this.outage() !== undefined || findOpenIncident(this.#incidents.state) !== undefined;
  }

  /**
   * What is, or may be, broken in Vault: only its `login`, or `everything`. Undefined once Vault works and the resync
   * has ended, even if a node is still down.
   */
  outage(): 'login' | 'everything' | undefined {
    const { state } = this.#incidents;
    if (!this.#incidents.isLeader() || this.#lastPoll === undefined) return 'everything';
    if (state.fault !== undefined) return reachOf(state.fault);
    const { severity, resync } = findOpenIncident(state) ?? {};
    const isDown = severity === 'emergency' || state.leaderlessSince !== undefined;
    const isResyncing = resync !== undefined && resync.endedAt === undefined;
    return isDown || isResyncing || this.#evidence.isFailing() ? 'everything' : undefined;
  }

  /** Checks Vault again soon, so that an outage is reported before the failures that it causes. */
  doubt(): void {
    this.#evidence.doubt();
  }

  /** Returns the nodes as of the last poll. */
  readings(): { readonly replicas?: readonly ObservedReplica[] } {
    return this.#isWatching() ? { replicas: this.#incidents.state.replicas } : {};
  }

  /** The cause that the alert reports for a Vault with an active node. Undefined unless this pod monitors Vault. */
  faultCause(): VaultFault['cause'] | 'none' | undefined {
    return this.#isWatching() ? (this.#incidents.state.fault?.cause ?? 'none') : undefined;
  }

  #isWatching(): boolean {
    return this.#incidents.isActive() && this.#lastPoll !== undefined;
  }

  /** Describes why alerts aren't being published. */
  problems(): readonly string[] {
    const { clock, pollMs } = this.#options;
    const last = this.#incidents.isActive() ? this.#lastPoll : undefined;
    const silent = last === undefined ? 0 : clock.monotonic() - last;
    return [
      ...(silent > 10 * pollMs + 5_000
        ? [`the seal status was last checked ${describeDuration(silent)} ago`]
        : []),
      ...this.#incidents.problems(),
    ];
  }

  /** Saves unsaved changes. Never throws. */
  flush(signal: AbortSignal): Promise<void> {
    return this.#incidents.flush(signal);
  }

  async #poll(signal: AbortSignal): Promise<void> {
    const { clock, pollMs } = this.#options;
    while (!signal.aborted) {
      const began = clock.monotonic();
      if (this.#incidents.isActive()) await this.#check(signal);
      else this.#forget();
      const left = pollMs - (clock.monotonic() - began);
      await clock.sleep(Math.max(left, pollMs / 10), signal).catch(() => undefined);
    }
  }

  #forget(): void {
    [this.#history, this.#hasSeenHealthy] = [emptyPollHistory, false];
    this.#evidence.reset(true);
  }

  async #judgeService(replicas: readonly Replica[], signal: AbortSignal): Promise<ServiceEvidence> {
    const isReported = findOpenIncident(this.#incidents.state)?.severity === 'emergency';
    if (replicas.some(({ state }) => state === 'active')) return this.#evidence.read(isReported, signal);
    this.#evidence.reset(isReported);
    return 'unknown';
  }

  async #check(signal: AbortSignal): Promise<void> {
    const { vault, clock, stableMs } = this.#options;
    const answers = await vault.replicas({ signal, requestId: 'seals' });
    this.#lastPoll = clock.monotonic();
    for (const { name, address } of answers) this.#addresses.set(name, address);
    const evidence = await this.#judgeService(answers, signal);
    // Check again that this pod is active, because it may have lost the leadership while it was waiting for Vault.
    if (!this.#incidents.isActive()) return;
    const { history, replicas, unconfirmed } = debounceReplicas(this.#history, answers);
    this.#history = history;
    const before = findOpenIncident(this.#incidents.state)?.number;
    const observation: Observation = {
      at: clock.now(),
      replicas,
      unconfirmed,
      evidence,
      found: !this.#hasSeenHealthy,
      ...this.#due(),
    };
    this.#incidents.update((state) => updateSeals(state, observation, { stableMs }));
    const after = findOpenIncident(this.#incidents.state)?.number;
    this.#hasSeenHealthy ||= after === undefined && unconfirmed.length === 0 && evidence === 'working';
    if (before === after) return;
    this.#lastDue = Number.NEGATIVE_INFINITY;
    if (after === undefined) this.#options.log.info({ count: before }, 'seal incident ended');
    else this.#options.log.warn({ count: after }, 'seal incident opened');
  }

  /**
   * Finds the ExternalSecrets whose next refresh is due soonest. It does so only during an incident, and at most once
   * per `dueIntervalMs`, because there may be ten thousand ExternalSecrets.
   */
  #due(): { readonly due?: SecretsDue } {
    const { cluster, secretSync, clock } = this.#options;
    const now = clock.monotonic();
    const open = findOpenIncident(this.#incidents.state);
    if (open === undefined || now - this.#lastDue < dueIntervalMs) return {};
    if (!cluster.health().ready) return {};
    this.#lastDue = now;
    const secrets = secretSync.externalSecrets();
    const failing = secrets.filter(
      ({ ready }) => ready.status === 'False' && Date.parse(ready.since ?? '') >= earliestEffectOf(open),
    ).length;
    return { due: { ...nextRefreshes(secrets, clock.now()), ...(failing > 0 && { failing }) } };
  }
}
