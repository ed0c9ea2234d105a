/** Observes one Vault: the state of its nodes, and whether it serves requests. */

import type { Call } from '../../../core/async/call.ts';
import type { Clock } from '../../../core/clock.ts';
import type { Cluster } from '../../../core/ports/cluster.ts';
import type { SecretSync } from '../../../core/ports/secret-sync.ts';
import type { Replica, Vault } from '../../../core/ports/vault.ts';
import { describeDuration } from '../../../core/time.ts';
import { nextRefreshes } from '../../../workflows/health/next-refreshes.ts';
import {
  earliestEffectOf,
  findOpenIncident,
  type SealIncident,
  type SealState,
  type SecretsDue,
} from '../../../workflows/health/seal-state.ts';
import { ShortRestarts } from '../restart/observe.ts';
import type { OwnCauses } from '../resync/own-causes.ts';
import { CutOffStandbys } from './cut-off.ts';
import { debounceReplicas, emptyPollHistory } from './debounce.ts';
import { type EvidenceOptions, type ServiceEvidence, VaultEvidence } from './evidence.ts';
import { FormerPeers } from './former-peers.ts';
import type { Observation } from './incidents.ts';

export interface VaultSources {
  readonly vault: Pick<Vault, 'replicas' | 'fault' | 'raft'>;
  readonly cluster: Pick<Cluster, 'health'>;
  readonly secretSync: Pick<SecretSync, 'externalSecrets'>;
  readonly ownCauses: () => OwnCauses;
  readonly clock: Clock;
  readonly pollMs: number;
  /** How long an ExternalSecret must fail before it is reported. Vault's requests get a quarter of that. */
  readonly failingMs: number;
}

const dueIntervalMs = 30_000;

/** For failing requests and silent nodes. Keeps the alert about failing requests within a minute of their start. */
const maxConfirmMs = 15_000;

export class VaultObserver {
  /** The configured URL of each node, by name. */
  readonly addresses = new Map<string, string>();
  readonly evidence: VaultEvidence;
  readonly formerPeers: FormerPeers;
  readonly restarts = new ShortRestarts();
  readonly #options: VaultSources;
  readonly #cutOff = new CutOffStandbys();
  readonly #confirmMs: number;
  #history = emptyPollHistory;
  #symptoms: ReadonlySet<string> = new Set();
  /** Whether the last poll had an answer from every node, and found that Vault serves requests. */
  #wasWorking = false;
  /** Whether this process has seen Vault healthy since it started monitoring. */
  #hasSeenHealthy = false;
  #lastPoll: number | undefined;
  #lastDue: { readonly incident: number; readonly at: number } | undefined;

  constructor(options: VaultSources & Pick<EvidenceOptions, 'apiServerOutage'>) {
    this.#options = options;
    this.#confirmMs = Math.min(maxConfirmMs, options.failingMs / 4);
    this.formerPeers = new FormerPeers(options.vault, options.clock);
    this.evidence = new VaultEvidence({ ...options, confirmMs: this.#confirmMs });
  }

  /**
   * `symptoms` identifies the problems in the cluster that Vault may have caused. A new one makes this poll test Vault
   * again, so that an outage is reported before its effects.
   */
  async observe({ signal }: Call, state: SealState, symptoms: readonly string[]): Promise<Observation> {
    const { vault, clock } = this.#options;
    const open = findOpenIncident(state);
    this.#hasSeenHealthy ||= this.#wasWorking && open === undefined;
    if (symptoms.some((each) => !this.#symptoms.has(each))) this.evidence.doubt();
    this.#symptoms = new Set(symptoms);
    const sentAt = clock.monotonic();
    const answers = await vault.replicas({ signal, requestId: 'seals' });
    this.#lastPoll = clock.monotonic();
    const timing = { sentAt, endedAt: this.#lastPoll, confirmMs: this.#confirmMs };
    for (const { name, address } of answers) this.addresses.set(name, address);
    // The policy is tested on the paths that ExternalSecrets read, which a new pod doesn't know at first.
    const evidence =
      state.fault?.cause === 'policy-denied' && !this.#options.cluster.health().ready
        ? 'unknown'
        : await this.#testService(answers, open?.severity === 'emergency', signal);
    const { history, replicas, unconfirmed, silentMs } = debounceReplicas(this.#history, answers, timing);
    this.#history = history;
    this.formerPeers.note(answers, state, signal);
    this.#wasWorking = unconfirmed.length === 0 && evidence === 'working';
    return {
      at: clock.now(),
      replicas: this.#cutOff.confirm(replicas, state.replicas, clock.monotonic()),
      unconfirmed,
      silentMs,
      brieflyDown: this.restarts.observe(answers, clock.now()),
      evidence,
      found: !this.#hasSeenHealthy,
      ...this.#due(open),
    };
  }

  forget(): void {
    [this.#history, this.#wasWorking, this.#hasSeenHealthy] = [emptyPollHistory, false, false];
    this.evidence.reset(true);
    this.#cutOff.forget();
    this.restarts.forget();
  }

  /** Set if the polls have stalled. It makes this pod unready. */
  get problem(): string | undefined {
    const { clock, pollMs } = this.#options;
    const ageMs = this.#lastPoll === undefined ? 0 : clock.monotonic() - this.#lastPoll;
    return ageMs > 10 * pollMs + 5_000
      ? `the seal status was last checked ${describeDuration(ageMs)} ago`
      : undefined;
  }

  async #testService(
    replicas: readonly Replica[],
    isReported: boolean,
    signal: AbortSignal,
  ): Promise<ServiceEvidence> {
    if (replicas.some(({ state }) => state === 'active')) return this.evidence.read(isReported, signal);
    this.evidence.reset(isReported);
    return 'unknown';
  }

  /**
   * Finds the ExternalSecrets whose next refresh is due soonest. It does so only during an incident, and at most once
   * per `dueIntervalMs`, because there may be ten thousand ExternalSecrets.
   */
  #due(open: SealIncident | undefined): { readonly due?: SecretsDue } {
    const { cluster, secretSync, clock } = this.#options;
    const [last, at] = [this.#lastDue, clock.monotonic()];
    if (open === undefined || (last?.incident === open.number && at - last.at < dueIntervalMs)) return {};
    if (!cluster.health().ready) return {};
    this.#lastDue = { incident: open.number, at };
    const secrets = secretSync.externalSecrets();
    const { explainsSecret } = this.#options.ownCauses();
    const failing = secrets
      .filter(
        ({ ready }) => ready.status === 'False' && Date.parse(ready.since ?? '') >= earliestEffectOf(open),
      )
      .filter((each) => !explainsSecret(each)).length;
    return { due: { ...nextRefreshes(secrets, clock.now()), ...(failing > 0 && { failing }) } };
  }
}
