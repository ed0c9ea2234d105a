/** Resyncs the ExternalSecrets that failed while Vault was unavailable. */

import pLimit from 'p-limit';
import { type Call, within } from '../../../core/async/call.ts';
import { attempt } from '../../../core/async/interruption.ts';
import { waitUntil } from '../../../core/async/poll.ts';
import type { Clock } from '../../../core/clock.ts';
import type { Log } from '../../../core/log.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import { exemptPermit, type PermittedCall, permitted } from '../../../core/permit.ts';
import { type Cluster, isFullyVisible } from '../../../core/ports/cluster.ts';
import { describeGenerated, type Store, type SyncedSecret } from '../../../core/ports/secret-sync.ts';
import { formatStoreName, readsFromStore } from '../../../core/ports/stores.ts';
import { describeReason } from '../../../core/reasons/reason.ts';
import type { Loop } from '../../../engine/loops.ts';
import { isoTime } from '../../../workflows/health/incident.ts';
import type { ResyncPort } from '../../../workflows/health/joined-mounts.ts';
import {
  earliestEffectOf,
  type FailedResync,
  findOpenIncident,
  isResyncOutstanding,
  type Resync,
  type SealState,
} from '../../../workflows/health/seal-state.ts';
import { IncidentStore } from '../incident-store.ts';
import type { OwnCauses } from './own-causes.ts';
import { applyLeftovers, applyResync, isFullyResynced, saysNothingFailed, updateResync } from './progress.ts';

export interface ResyncOptions {
  readonly cluster: Pick<Cluster, 'health'>;
  readonly secretSync: ResyncPort;
  readonly ownCauses: () => OwnCauses;
  readonly clock: Clock;
  readonly log: Log;
  readonly pollMs: number;
  /** A sync from a Vault with other data could overwrite the only copy of a value. */
  readonly data: { readonly isIntact: boolean; readonly isLost: boolean };
  readonly resyncTimings?: Partial<ResyncTimings>;
}

export interface ResyncTimings {
  /** How long the outage can still cause new failures after Vault is unsealed. */
  readonly settleMs: number;
  /** How long to wait for a store to become Ready in one round. */
  readonly storeTimeoutMs: number;
  readonly pauseMs: number;
}

/**
 * After an unseal, makes External Secrets revalidate the stores, then syncs the failed ExternalSecrets a few at a
 * time and verifies each. It triggers both by setting annotations, whose values are derived from the incident. A pod
 * that takes over therefore sets the same values, and triggers nothing twice.
 *
 * A resync stops when Vault is sealed again or another pod becomes the leader. It writes no secret, and doesn't need
 * Slack.
 */
export class ResyncLoop {
  readonly #options: ResyncOptions;
  readonly #incidents: IncidentStore<SealState>;
  /** The ExternalSecrets that have failed during the outage. Some may recover before the resync begins, and still count. */
  readonly #failed = new Set<string>();

  constructor(options: ResyncOptions, incidents: IncidentStore<SealState>) {
    this.#options = options;
    this.#incidents = incidents;
  }

  loop(): Loop {
    return { name: 'resyncing after an unseal', run: (signal) => this.#run(signal) };
  }

  async #run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const seen = this.#incidents.state;
      this.#noteFailures(seen);
      this.#noteLeftovers(seen);
      const task = this.#nextTask();
      if (task === undefined) await this.#incidents.waitForChange(seen, this.#options.pollMs, signal);
      else await this.#resync(task, signal);
    }
  }

  #noteFailures(state: SealState): void {
    const { cluster } = this.#options;
    const open = findOpenIncident(state);
    if (open === undefined || !isResyncOutstanding(state)) this.#failed.clear();
    else if (cluster.health().ready)
      for (const secret of findFailing(this.#options, earliestEffectOf(open)).victims)
        this.#failed.add(formatObjectName(secret));
  }

  #noteLeftovers(state: SealState): void {
    const { cluster, clock } = this.#options;
    const open = findOpenIncident(state);
    if (open?.resync?.endedAt === undefined) return;
    if (isFullyResynced(open.resync) && !saysNothingFailed(open, open.resync)) return;
    if (!this.#incidents.isLeader() || !isFullyVisible(cluster)) return;
    const { victims, others } = findFailing(this.#options, earliestEffectOf(open));
    const seen = {
      victims: victims.map(formatObjectName),
      others: others.map(formatObjectName),
      hasFailedStores: findFailedStores(this.#options, earliestEffectOf(open)).length > 0,
    };
    this.#incidents.update((current) => applyLeftovers(current, open.number, seen, isoTime(clock.now())));
  }

  #nextTask(): ResyncTask | undefined {
    const open = findOpenIncident(this.#incidents.state);
    if (open?.resync === undefined || open.resync.endedAt !== undefined) return undefined;
    if (!this.#incidents.isLeader() || !this.#options.cluster.health().ready) return undefined;
    if (!this.#options.data.isIntact) return undefined;
    const resync = updateResync(open.resync, { failing: [...this.#failed], failed: [] });
    return { number: open.number, failedSince: earliestEffectOf(open), resync };
  }

  async #resync(task: ResyncTask, signal: AbortSignal): Promise<void> {
    const obsolete = new AbortController();
    const either = AbortSignal.any([signal, obsolete.signal]);
    const watcher = this.#waitUntilObsolete(task, either).then(() => obsolete.abort(new Error('obsolete')));
    try {
      await new ResyncRun(this.#options, this.#incidents, task).run(either);
    } catch (error) {
      if (!either.aborted) throw error;
    } finally {
      obsolete.abort(new Error('done'));
      await watcher;
    }
  }

  async #waitUntilObsolete({ resync }: ResyncTask, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const seen = this.#incidents.state;
      if (!this.#incidents.isLeader() || findOpenIncident(seen)?.resync?.since !== resync.since) return;
      if (this.#options.data.isLost) return;
      await this.#incidents.waitForChange(seen, this.#options.pollMs, signal);
    }
  }
}

/** The resync to run for one incident. `resync` is its progress at the time this pod started it or took it over. */
export interface ResyncTask {
  readonly number: number;
  readonly failedSince: number;
  readonly resync: Resync;
}

const defaultTimings: ResyncTimings = { settleMs: 5_000, storeTimeoutMs: 5_000, pauseMs: 2_000 };

const minTimeoutMs = 120_000;

/** The time that a resync may take for each failed ExternalSecret. External Secrets needs about 85 ms for each. */
const timeoutPerSecretMs = 250;

const maxRounds = 3;

/**
 * A failure that began up to this long before the incident is still attributed to it. This allows for clock skew
 * between the cluster and the bot, and for the bot noticing the outage late.
 */
const clockToleranceMs = 15_000;

/** A higher limit wouldn't help, because External Secrets itself reconciles only a few ExternalSecrets at a time. */
const maxConcurrentSyncs = 16;

/** The interval between card updates. */
const updateIntervalMs = 1_000;

/** The timeout for a single ExternalSecret or store. */
const callTimeoutMs = 30_000;

export class ResyncRun {
  readonly #options: ResyncOptions;
  readonly #timings: ResyncTimings;
  readonly #incidents: IncidentStore<SealState>;
  readonly #task: ResyncTask;
  readonly #started: number;
  readonly #verified = new Set<string>();
  /** The failing ExternalSecrets that aren't counted, and have had their one retry. */
  readonly #retried = new Set<string>();
  readonly #reasons = new Map<string, string>();
  /** Why stores could not be revalidated. */
  readonly #storeErrors = new Map<string, string>();
  #progress: Resync;

  constructor(options: ResyncOptions, incidents: IncidentStore<SealState>, task: ResyncTask) {
    this.#options = options;
    this.#timings = { ...defaultTimings, ...options.resyncTimings };
    this.#incidents = incidents;
    this.#task = task;
    this.#started = options.clock.monotonic();
    this.#progress = task.resync;
  }

  async run(signal: AbortSignal): Promise<void> {
    for (let round = 1; !signal.aborted; round += 1) {
      const stores = await this.#revalidateStores(round, signal);
      const failing = this.#failedSecrets();
      if (failing.length > 0) {
        // Save the list of failing ExternalSecrets before requesting any sync, so that the next leader knows what to
        // resync.
        this.#show(failing);
        await this.#incidents.waitUntilSaved(signal);
      }
      await this.#syncAll(failing, stores, { round, signal });
      signal.throwIfAborted();
      const open = this.#failedSecrets();
      const isFinished = this.#isFinished(open, round);
      if (isFinished || stores.length === 0) await this.#retryOthers(signal);
      if (isFinished) return this.#end(open);
      this.#show(open);
      const pause = open.length > 0 ? this.#timings.pauseMs : this.#timings.pauseMs / 4;
      await this.#options.clock.sleep(pause, signal);
    }
  }

  /**
   * An ExternalSecret with a cause of its own reports the outage instead of its own error until it is retried. It
   * isn't expected to recover, so it isn't counted.
   */
  async #retryOthers(signal: AbortSignal): Promise<void> {
    const { secretSync, log } = this.#options;
    const due = new Set(this.#otherNames()).difference(this.#retried);
    if (due.size === 0) return;
    for (const name of due) this.#retried.add(name);
    const stores = secretSync.stores('any-mount').filter(({ ready }) => ready.status === 'False');
    await attempt({ signal }, () =>
      this.#withTimeout(signal, async (call) => {
        const syncCall = permitted(exemptPermit('resync'), call);
        for (const { namespace, name, bySeal } of await secretSync.failures(call)) {
          const secret = secretSync.externalSecret({ namespace, name });
          if (secret === undefined || !due.has(formatObjectName(secret))) continue;
          if (!bySeal && !isSince(this.#task.failedSince, secret.ready.since)) continue;
          if (reasonNotToSync(secret, stores) === undefined)
            await secretSync.forceSync({ namespace, name }, this.#mark(0), syncCall);
        }
      }),
    ).recover((error) => {
      log.info({ code: error.code }, 'earlier failures not retried');
    });
  }

  #isFinished(open: readonly SyncedSecret[], round: number): boolean {
    const passed = this.#options.clock.monotonic() - this.#started;
    const stores = this.#failedStores();
    if (open.length === 0 && stores.length === 0) return passed >= this.#timings.settleMs;
    if (passed > Math.max(minTimeoutMs, timeoutPerSecretMs * this.#progress.total)) return true;
    return stores.length === 0 && round >= maxRounds && passed >= this.#timings.settleMs;
  }

  #failedStores(): readonly Store[] {
    return findFailedStores(this.#options, this.#task.failedSince);
  }

  /** The victims of the outage that aren't verified yet. */
  #failedSecrets(): readonly SyncedSecret[] {
    return findFailing(this.#options, this.#task.failedSince).victims.filter(
      (secret) => !this.#verified.has(formatObjectName(secret)),
    );
  }

  #otherNames(): readonly string[] {
    return findFailing(this.#options, this.#task.failedSince).others.map(formatObjectName);
  }

  /** Triggers revalidation of the failed stores, waits briefly, and returns those that still aren't Ready. */
  async #revalidateStores(round: number, signal: AbortSignal): Promise<readonly Store[]> {
    const { clock } = this.#options;
    const failedStores = this.#failedStores();
    if (failedStores.length === 0) return [];
    this.#show(this.#failedSecrets());
    await Promise.all(failedStores.map((store) => this.#revalidateStore(store, round, signal)));
    const timing = { intervalMs: 100, timeoutMs: this.#timings.storeTimeoutMs };
    await waitUntil({ clock, call: { signal } }, timing, () => this.#failedStores().length === 0);
    return this.#failedStores();
  }

  async #revalidateStore(store: Store, round: number, signal: AbortSignal): Promise<void> {
    await attempt({ signal }, () =>
      this.#withTimeout(signal, (call) =>
        this.#options.secretSync.revalidateStore(store, this.#mark(round), call),
      ).then(() => this.#storeErrors.delete(storeName(store))),
    ).recover((error) => {
      this.#storeErrors.set(storeName(store), error.problem);
    });
  }

  async #syncAll(
    failing: readonly SyncedSecret[],
    stores: readonly Store[],
    { round, signal }: { readonly round: number; readonly signal: AbortSignal },
  ): Promise<void> {
    const limit = pLimit(maxConcurrentSyncs);
    // Syncs that are requested with the same `Call` share one check of Vault's standbys. Each request has the HTTP
    // client's timeout.
    const done = new AbortController();
    const roundCall = permitted(
      exemptPermit('resync'),
      this.#callWith(AbortSignal.any([signal, done.signal])),
    );
    const syncing = Promise.all(
      failing.map(async (secret) => {
        const why = reasonNotToSync(secret, stores);
        if (why !== undefined) this.#reasons.set(formatObjectName(secret), why);
        else await limit(() => this.#syncSecret(secret, round, roundCall));
      }),
    );
    // A sync that fails again changes no status, so the round doesn't wait for those that turn out to have another cause.
    await Promise.race([syncing, this.#showUntilNoneIsLeft(roundCall.signal)]).finally(() =>
      done.abort(new Error('done')),
    );
  }

  async #syncSecret(
    { namespace, name }: SyncedSecret,
    round: number,
    roundCall: PermittedCall,
  ): Promise<void> {
    const { secretSync, log } = this.#options;
    const { signal } = roundCall;
    const fullName = formatObjectName({ namespace, name });
    return attempt({ signal }, async () => {
      // External Secrets retries too. Syncing an ExternalSecret that has recovered would delay those that haven't.
      if (secretSync.externalSecret({ namespace, name })?.ready.status === 'True') return;
      const ticket = await secretSync.forceSync({ namespace, name }, this.#mark(round), roundCall);
      const outcome = await this.#withTimeout(signal, (call) => secretSync.awaitSync(ticket, call));
      if (outcome.state === 'failed' || outcome.state === 'late')
        this.#reasons.set(fullName, describeReason(outcome.reason));
      else this.#verified.add(fullName);
    }).recover((error) => {
      log.info({ name: fullName, code: error.code }, 'not healed yet');
      this.#reasons.set(fullName, `${error.problem}. ${error.next}`);
    });
  }

  async #showUntilNoneIsLeft(signal: AbortSignal): Promise<void> {
    let open: readonly SyncedSecret[];
    do {
      await this.#options.clock.sleep(updateIntervalMs, signal);
      open = this.#failedSecrets();
      this.#show(open);
    } while (open.length > 0);
  }

  #show(open: readonly SyncedSecret[], endedAt?: string): void {
    const failing = open.map(formatObjectName);
    const failed = failing.flatMap((name): FailedResync[] => {
      const why = this.#reasons.get(name);
      return why === undefined ? [] : [{ name, why }];
    });
    const stores = this.#failedStores().map((store) => this.#describe(store));
    this.#progress = updateResync(this.#progress, {
      failing,
      gone: this.#deletedNames(),
      others: this.#otherNames(),
      failed,
      ...(stores.length === 0 ? {} : { stores: stores.join(', ') }),
      ...(endedAt === undefined ? {} : { endedAt }),
    });
    this.#incidents.update((state) => applyResync(state, this.#task.number, this.#progress));
  }

  /** Failed ExternalSecrets that have since been deleted. */
  #deletedNames(): readonly string[] {
    const { names } = this.#progress;
    if (names.length === 0) return [];
    const existing = new Set(this.#options.secretSync.externalSecrets().map(formatObjectName));
    return names.filter((name) => !existing.has(name));
  }

  #end(open: readonly SyncedSecret[]): void {
    this.#show(open, isoTime(this.#options.clock.now()));
    const { total, live } = this.#progress;
    const ms = Math.round(this.#options.clock.monotonic() - this.#started);
    if (total > 0) this.#options.log.info({ count: live, ms }, 'healed after an unseal');
    if (live < total) this.#options.log.warn({ count: total - live }, 'not healed after an unseal');
  }

  #describe(store: Store): string {
    const name = storeName(store);
    const why = this.#storeErrors.get(name);
    return `${name} (${store.ready.reason || 'no reason given'}${why === undefined ? '' : `; not revalidated: ${why}`})`;
  }

  /**
   * Returns the annotation value that requests a sync or a revalidation in this round. Every pod computes the same
   * value, so a pod that takes over doesn't trigger a request again, and only waits for its result.
   */
  #mark(round: number): string {
    const since = Date.parse(this.#task.resync.since).toString(36);
    return `seal-${this.#task.number}-${since}-${round}`;
  }

  #withTimeout<T>(signal: AbortSignal, send: (call: Call) => Promise<T>): Promise<T> {
    return within(this.#callWith(signal), callTimeoutMs, 'healing after an unseal', send);
  }

  #callWith(signal: AbortSignal): Call {
    return { signal, requestId: `seal-${this.#task.number}` };
  }
}

/** A victim has failed since `start`, and has no cause of its own, such as a store that failed earlier. */
function findFailing(
  { secretSync, ownCauses }: ResyncOptions,
  start: number,
): Record<'victims' | 'others', readonly SyncedSecret[]> {
  const { explainsSecret } = ownCauses();
  const earlier = secretSync
    .stores('any-mount')
    .filter(({ ready }) => ready.status === 'False' && !isSince(start, ready.since));
  const hasOwnCause = (secret: SyncedSecret): boolean =>
    explainsSecret(secret) || earlier.some((store) => readsFromStore(secret, store));
  const { victims = [], others = [] } = Object.groupBy(
    secretSync.externalSecrets().filter(({ ready }) => ready.status === 'False'),
    (each) => (isSince(start, each.ready.since) && !hasOwnCause(each) ? 'victims' : 'others'),
  );
  return { victims, others };
}

/** The stores that stopped being Ready after `start`, and have no alert of their own. */
function findFailedStores({ secretSync, ownCauses }: ResyncOptions, start: number): readonly Store[] {
  const { explainsStore } = ownCauses();
  return secretSync
    .stores('any-mount')
    .filter(
      (each) => each.ready.status === 'False' && isSince(start, each.ready.since) && !explainsStore(each),
    );
}

function isSince(start: number, time: string | undefined): boolean {
  return time === undefined || Date.parse(time) >= start - clockToleranceMs;
}

function storeName(store: Store): string {
  return `${store.kind} ${formatStoreName(store)}`;
}

function reasonNotToSync(secret: SyncedSecret, failedStores: readonly Store[]): string | undefined {
  const { unsyncable, generated } = secret;
  if (unsyncable !== undefined) return describeReason(unsyncable);
  if (generated !== undefined)
    return `skipped, because a sync would also replace its generated values (${describeGenerated(generated)}). External Secrets will retry on its own`;
  const failed = failedStores.find((each) => readsFromStore(secret, each));
  return failed === undefined ? undefined : `its store ${failed.name} is not Ready`;
}
