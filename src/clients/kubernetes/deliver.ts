import { createHash } from 'node:crypto';
import type { Call, Clock } from '../../core/call.ts';
import { ChatelaineError, isFault } from '../../core/errors.ts';
import { formatObjectName, type ObjectName } from '../../core/names.ts';
import { plural } from '../../core/text.ts';
import {
  describeGenerated,
  type GeneratedValue,
  isFluxKind,
  type RolloutOutcome,
  type RolloutTicket,
  type Store,
  type StoreName,
  type SyncOutcome,
  type SyncTarget,
  type SyncTicket,
  type WorkloadKind,
  type WorkloadName,
} from '../../ports/cluster.ts';
import { annotatedAt, annotateOnce, type KubernetesApi } from './api.ts';
import { ChangeWaiter, type ClusterCache, isTimeout } from './cache.ts';
import { readExternalSecret, type SecretSummary } from './external-secret.ts';
import { evaluateFlux, lateFlux } from './flux-objects.ts';
import type { PolicyGuard } from './guard.ts';
import { describeWhere, unexpectedAnswer, whereOfStore } from './request.ts';
import {
  type EventSummary,
  type Explanation,
  explainFailure,
  newestWarning,
  type Warning,
  withPath,
} from './sync-failures.ts';
import { noNewValueReason } from './vault-references.ts';
import { type RolloutStatus, readWorkload, type WorkloadSummary } from './workload.ts';

export interface DeliveryContext {
  readonly api: KubernetesApi;
  readonly cache: ClusterCache;
  readonly guard: PolicyGuard;
  readonly clock: Clock;
  /** How long External Secrets may retry before a failure that isn't transient is reported. */
  readonly failureGraceMs: number;
  /** How often the API server is polled while the watch is silent. */
  readonly fallbackPollMs: number;
}

/**
 * The annotation is conditional on the version of the object that was checked for generated values, so a generator
 * that is added in the meantime can't slip through.
 */
export async function forceSync(
  { api, cache, guard }: DeliveryContext,
  { regenerates = [], ...name }: SyncTarget,
  mark: string,
  call: Call,
): Promise<SyncTicket> {
  const doing = `asking External Secrets to sync ${formatObjectName(name)}`;
  await guard.require('ExternalSecret', doing, call);
  const lostBySync = (secret: SecretSummary): readonly GeneratedValue[] =>
    cache.secrets
      .generatedValues(secret)
      .filter((each) => each.by !== 'dynamic-role' && !regenerates.includes(each.name));
  const check = (object: unknown): void => {
    const secret = parseSecret(object);
    if (secret === undefined) throw unexpectedAnswer({ verb: 'get', where: whereOf(name), doing });
    const lost = lostBySync(secret);
    if (lost.length > 0) throw syncWouldRegenerate(doing, lost);
  };
  const cached = cache.secrets.summary(name);
  const known = cached !== undefined && lostBySync(cached).length === 0 ? cached : undefined;
  const change = { where: whereOf(name), what: 'sync', mark, doing, check } as const;
  const { metadata, status } = await annotateOnce(api, change, known, call);
  return {
    name,
    uid: metadata.uid,
    mark,
    expected: syncedResourceVersion(metadata),
    before: status?.syncedResourceVersion ?? '',
  };
}

function syncWouldRegenerate(doing: string, values: readonly GeneratedValue[]): ChatelaineError {
  return new ChatelaineError({
    code: 'would-regenerate',
    doing,
    wrong: `a sync would also replace its generated values (${describeGenerated(values)})`,
    state: 'It was not synced.',
    next: 'To replace them, sync it with `--regenerate`.',
  });
}

function whereOf({ namespace, name }: ObjectName) {
  return { kind: 'ExternalSecret', namespace, name } as const;
}

export async function awaitSync(
  context: DeliveryContext,
  ticket: SyncTicket,
  call: Call,
): Promise<SyncOutcome> {
  const waiter = new ChangeWaiter(context.cache.changes, 'ExternalSecret', ticket.name, context.clock);
  try {
    return await new SyncWatch(context, ticket, call).run(waiter);
  } finally {
    waiter.close();
  }
}

type FailedSync = SyncOutcome & { readonly state: 'failed' };

class SyncWatch {
  readonly #context: DeliveryContext;
  readonly #ticket: SyncTicket;
  readonly #call: Call;
  #latest: SecretSummary | undefined;
  #lastReadAt: number;
  #firstObservation: Observation | undefined;
  #failure: FailedSync | undefined;
  #failingSince = 0;

  constructor(context: DeliveryContext, ticket: SyncTicket, call: Call) {
    this.#context = context;
    this.#ticket = ticket;
    this.#call = call;
    this.#lastReadAt = context.clock.monotonic();
  }

  async run(waiter: ChangeWaiter): Promise<SyncOutcome> {
    while (!this.#call.signal.aborted) {
      const outcome = this.#checkCache() ?? (await this.#checkServer());
      if (outcome !== undefined) return outcome;
      await waiter.next(this.#msUntilRead(), this.#call.signal);
    }
    if (!isTimeout(this.#call.signal)) throw this.#call.signal.reason;
    return this.#failure ?? lateSync(this.#latest, this.#context.cache.secrets.stores());
  }

  /** The cache may be older than our mark. Only an object that has the mark is certainly newer. */
  #checkCache(): SyncOutcome | undefined {
    const secret = this.#context.cache.secrets.summary(this.#ticket.name);
    if (secret === undefined || secret.uid !== this.#ticket.uid || secret.mark !== this.#ticket.mark)
      return undefined;
    return this.#evaluate(secret);
  }

  #evaluate(secret: SecretSummary): SyncOutcome | undefined {
    this.#latest = secret;
    // All that External Secrets still does is remove its finalizer.
    if (secret.deleting) return { state: 'gone' };
    const unprovable = this.#context.cache.secrets.view(secret)?.secret.unprovable ?? [];
    return evaluateStatus(secret, this.#ticket, unprovable);
  }

  /** Polls occasionally, and sooner after a failure, because the watch doesn't report a repeated one. */
  async #checkServer(): Promise<SyncOutcome | undefined> {
    if (this.#msUntilRead() > 0) return undefined;
    const object = await this.#read();
    this.#lastReadAt = this.#context.clock.monotonic();
    if (object === 'gone') return { state: 'gone' };
    const secret = parseSecret(object);
    if (secret === undefined) return undefined;
    if (secret.uid !== this.#ticket.uid) return { state: 'gone' };
    return this.#evaluate(secret) ?? (await this.#observeFailure(secret, annotatedAt(object)));
  }

  #msUntilRead(): number {
    const { clock, fallbackPollMs } = this.#context;
    const failing = this.#latest?.ready.status === 'False' && this.#failure === undefined;
    return this.#lastReadAt + (failing ? Math.min(fallbackPollMs, 500) : fallbackPollMs) - clock.monotonic();
  }

  async #observeFailure(
    secret: SecretSummary,
    markedAt: number | undefined,
  ): Promise<SyncOutcome | undefined> {
    if (secret.ready.status !== 'False') {
      this.#firstObservation ??= { secret, readable: false };
      this.#failure = undefined;
      return undefined;
    }
    const now = this.#context.clock.monotonic();
    const observation = { secret, ...newestWarning(await this.#events()) };
    this.#firstObservation =
      this.#firstObservation?.readable === true
        ? this.#firstObservation
        : { ...observation, secret: this.#firstObservation?.secret ?? secret };
    const failed = newerFailure(observation, this.#firstObservation, markedAt);
    if (failed === undefined) return undefined;
    if (this.#failure === undefined) this.#failingSince = now;
    this.#failure = failed;
    return this.#isFinal(observation, now) ? failed : undefined;
  }

  #isFinal({ secret, warning }: Observation, now: number): boolean {
    const isTransient = explainSync(secret, warning)?.isTransient ?? false;
    return !isTransient && now - this.#failingSince >= this.#context.failureGraceMs;
  }

  async #read(): Promise<unknown> {
    const { name } = this.#ticket;
    const where = { kind: 'ExternalSecret', namespace: name.namespace, name: name.name } as const;
    const doing = `reading ExternalSecret ${formatObjectName(name)}`;
    return this.#context.api.get(where, doing, this.#call).catch(ignoreUnreachable);
  }

  async #events(): Promise<unknown> {
    const { namespace } = this.#ticket.name;
    const query = { fieldSelector: `involvedObject.uid=${this.#ticket.uid}`, limit: '100' };
    const doing = `reading the Events of ${formatObjectName(this.#ticket.name)}`;
    return this.#context.api
      .get({ kind: 'Event', namespace }, doing, this.#call, query)
      .catch(() => undefined);
  }
}

/** The object at one moment of the wait, with the newest warning about it. */
export interface Observation extends EventSummary {
  readonly secret: SecretSummary;
}

/** The outcome if the status didn't answer the ticket in time, and no new failure was observed. */
export function lateSync(latest: SecretSummary | undefined, stores: readonly Store[]): SyncOutcome {
  const { reason, message, status } = latest?.ready ?? { reason: '', message: '', status: 'Unknown' };
  const store = latest === undefined ? undefined : storeProblem(latest, stores);
  if (store !== undefined) return { state: 'late', reason, message: store };
  const still = `External Secrets still fails: ${message}`;
  return {
    state: 'late',
    reason,
    message: status === 'False' ? still : 'External Secrets has not read it since',
  };
}

function storeProblem({ store, name }: SecretSummary, stores: readonly Store[]): string | undefined {
  const namespace = store.kind === 'SecretStore' ? name.namespace : undefined;
  const found = stores.find(
    (each) => each.kind === store.kind && each.name === store.name && each.namespace === namespace,
  );
  if (found === undefined || found.ready.status === 'True') return undefined;
  const why = found.ready.reason === '' ? '' : ` (${found.ready.reason})`;
  return `its store ${store.name} is not ready${why}: External Secrets does not read by it`;
}

/**
 * The outcome once the status has answered the ticket; undefined until then. Any status but the one in the
 * PATCH's response is newer: if an older object is being reconciled, writing its status fails with a
 * conflict. So a later change by somebody else does no harm. Even with Ready=True, the reason can say that
 * nothing was written.
 */
export function evaluateStatus(
  secret: SecretSummary,
  ticket: SyncTicket,
  unprovable: readonly string[],
): SyncOutcome | undefined {
  const status = secret.syncedResourceVersion ?? '';
  const answered = status === ticket.expected || (status !== ticket.before && status !== '');
  if (!answered || secret.ready.status !== 'True') return undefined;
  const noNewValue = noNewValueReason(secret);
  if (noNewValue !== undefined) return { state: 'unprovable', why: noNewValue };
  if (secret.ready.reason !== 'SecretSynced') {
    return {
      state: 'unprovable',
      why: `External Secrets calls it ${secret.ready.reason || 'nothing known'}`,
    };
  }
  return unprovable.length > 0 ? { state: 'unprovable', why: unprovable.join('; ') } : { state: 'live' };
}

function parseSecret(object: unknown): SecretSummary | undefined {
  try {
    return readExternalSecret(object);
  } catch {
    return undefined;
  }
}

/**
 * The failure, if it came after the mark: judged by its time, or because the first observation didn't show
 * it. Times are in whole seconds, so one in the mark's own second counts. External Secrets gets time to
 * recover from it.
 */
export function newerFailure(
  { secret, warning }: Observation,
  first: Observation,
  markedAt = Number.POSITIVE_INFINITY,
): FailedSync | undefined {
  if (secret.ready.status !== 'False') return undefined;
  const isNewWarning =
    warning !== undefined &&
    (warning.at >= markedAt || (first.readable && isDifferent(warning, first.warning)));
  const since = Date.parse(secret.ready.since ?? '');
  const isNewStatus = since >= markedAt || first.secret.ready.status !== 'False';
  return isNewWarning || isNewStatus ? failureOf(secret, warning) : undefined;
}

function isDifferent(warning: Warning, first: Warning | undefined): boolean {
  return warning.at !== first?.at || warning.count !== first.count || warning.message !== first.message;
}

function explainSync(secret: SecretSummary, warning: Warning | undefined): Explanation | undefined {
  const { message } = secret.ready;
  return withPath(explainFailure(warning?.message ?? message) ?? explainFailure(message), secret);
}

function failureOf(secret: SecretSummary, warning: Warning | undefined): FailedSync {
  const { ready, name } = secret;
  const why = explainSync(secret, warning);
  if (why === undefined) {
    const command = `kubectl describe externalsecret -n ${name.namespace} ${name.name}`;
    return {
      state: 'failed',
      reason: ready.reason,
      message: ready.message,
      fix: `Read its Events: ${command}`,
    };
  }
  return {
    state: 'failed',
    reason: ready.reason,
    message: why.says,
    fix: why.fix,
  };
}

/** The metadata from which External Secrets computes `status.syncedResourceVersion`. */
export interface VersionedMetadata {
  readonly generation?: number | undefined;
  readonly annotations?: Readonly<Record<string, string>> | undefined;
  readonly labels?: Readonly<Record<string, string>> | undefined;
}

/**
 * The `status.syncedResourceVersion` that an ExternalSecret gets once exactly this object has been
 * reconciled: `<generation>-<sha3-224 of Go's %+v of annotations and labels, keys sorted>`
 * (pkg/controllers/util and pkg/esutils of External Secrets). Needs the complete metadata.
 */
export function syncedResourceVersion({ generation, annotations, labels }: VersionedMetadata): string {
  const text = `{annotations:${formatGoMap(annotations)} labels:${formatGoMap(labels)}}`;
  return `${generation ?? 0}-${createHash('sha3-224').update(text, 'utf8').digest('hex')}`;
}

/** All keys are ASCII, so JavaScript sorts them like Go. */
function formatGoMap(map: Readonly<Record<string, string>> = {}): string {
  const entries = Object.entries(map).toSorted(([a], [b]) => (a < b ? -1 : 1));
  return `map[${entries.map(([key, value]) => `${key}:${value}`).join(' ')}]`;
}

/** Annotates a store, so that External Secrets validates it again. */
export async function revalidateStore(
  { api, guard }: DeliveryContext,
  store: StoreName,
  mark: string,
  call: Call,
): Promise<void> {
  const where = whereOfStore(store);
  const doing = `asking External Secrets to look at ${describeWhere(where)} again`;
  await guard.require(store.kind, doing, call);
  await annotateOnce(api, { where, what: 'revalidate', mark, doing }, undefined, call);
}

export async function restart(
  { api, cache, guard }: DeliveryContext,
  workload: WorkloadName,
  mark: string,
  call: Call,
): Promise<RolloutTicket> {
  const { kind, namespace, name } = workload;
  const doing = `${kind === 'Kustomization' ? 'asking Flux to reconcile' : 'restarting'} ${kind} ${formatObjectName(workload)}`;
  if (kind === 'CronJob' || kind === 'HelmRelease') throw notRestartable(kind, doing);
  await guard.require(kind, doing, call);
  const what = kind === 'Kustomization' ? 'reconcile' : 'restart';
  const change = { where: { kind, namespace, name }, what, mark, doing } as const;
  const { metadata } = await annotateOnce(api, change, cache.workloads.summary(workload), call);
  return {
    workload: { kind, namespace, name },
    uid: metadata.uid,
    generation: metadata.generation ?? 0,
    ...(kind === 'Kustomization' ? { mark } : {}),
  };
}

function notRestartable(kind: 'CronJob' | 'HelmRelease', doing: string): ChatelaineError {
  return new ChatelaineError({
    code: 'kubernetes-unexpected',
    doing,
    wrong: `a ${kind} can’t be restarted`,
    state: 'Nothing changed.',
    next: `Its next ${kind === 'CronJob' ? 'run' : 'upgrade'} reads the new value.`,
  });
}

/** A ticket for the next rollout, no matter who starts it. */
export async function watchRollout(
  { api }: DeliveryContext,
  workload: WorkloadName,
  call: Call,
): Promise<RolloutTicket> {
  const { kind, namespace, name } = workload;
  const { uid, rollout, flux } = await fetchWorkload(api, workload, call);
  const ticket = { workload: { kind, namespace, name }, uid };
  return flux === undefined
    ? { ...ticket, generation: rollout.generation + 1 }
    : { ...ticket, generation: rollout.generation, values: flux.values };
}

export async function awaitRollout(
  context: DeliveryContext,
  ticket: RolloutTicket,
  call: Call,
): Promise<RolloutOutcome> {
  const { workload } = ticket;
  const waiter = new ChangeWaiter(context.cache.changes, workload.kind, workload, context.clock);
  try {
    return await new RolloutWatch(context, ticket, call).run(waiter);
  } finally {
    waiter.close();
  }
}

class RolloutWatch {
  readonly #context: DeliveryContext;
  readonly #ticket: RolloutTicket;
  readonly #call: Call;
  #workload: WorkloadSummary | undefined;
  #lastReadAt: number;

  constructor(context: DeliveryContext, ticket: RolloutTicket, call: Call) {
    this.#context = context;
    this.#ticket = ticket;
    this.#call = call;
    this.#lastReadAt = context.clock.monotonic();
  }

  async run(waiter: ChangeWaiter): Promise<RolloutOutcome> {
    const { signal } = this.#call;
    while (!signal.aborted) {
      this.#updateFromCache();
      const outcome = this.#evaluate() ?? (await this.#readIfDue());
      if (outcome !== undefined) return outcome;
      await waiter.next(
        this.#lastReadAt + this.#context.fallbackPollMs - this.#context.clock.monotonic(),
        signal,
      );
    }
    if (!isTimeout(signal)) throw signal.reason;
    return isFluxKind(this.#ticket.workload.kind)
      ? lateFlux(this.#workload?.flux)
      : lateRollout(this.#workload?.rollout, this.#ticket.generation);
  }

  /** The cache may be older than what was last read, or than our mark. Of a HelmRelease nothing would show that. */
  #updateFromCache(): void {
    const { workload, uid, mark } = this.#ticket;
    if (workload.kind === 'HelmRelease') return;
    const cached = this.#context.cache.workloads.summary(workload);
    if (cached?.uid !== uid || (mark !== undefined && cached.mark !== mark)) return;
    const known = this.#workload?.rollout.generation ?? 0;
    if (cached.rollout.generation >= known) this.#workload = cached;
  }

  #evaluate(): RolloutOutcome | undefined {
    const { workload, generation } = this.#ticket;
    if (this.#workload === undefined) return undefined;
    const { rollout, flux } = this.#workload;
    return flux === undefined
      ? evaluateRollout(workload.kind, rollout, generation)
      : evaluateFlux(this.#ticket, flux);
  }

  /** Polls occasionally, in case the watch is broken. */
  async #readIfDue(): Promise<RolloutOutcome | undefined> {
    const { api, clock, fallbackPollMs } = this.#context;
    if (clock.monotonic() - this.#lastReadAt < fallbackPollMs) return undefined;
    const read = await fetchWorkload(api, this.#ticket.workload, this.#call).catch(ignoreUnreachable);
    this.#lastReadAt = clock.monotonic();
    if (read === undefined) return undefined;
    if (read === 'gone' || read.uid !== this.#ticket.uid) return { state: 'gone' };
    this.#workload = read;
    return this.#evaluate();
  }
}

/** The outcome of a rollout that didn't finish in time. */
export function lateRollout(rollout: RolloutStatus | undefined, minGeneration: number): RolloutOutcome {
  if (rollout === undefined) return { state: 'late', ready: 0, wanted: 0, message: 'it was not seen' };
  const { desired, ready, updated } = rollout;
  if (rollout.generation < minGeneration) {
    return { state: 'late', ready: 0, wanted: desired, message: 'no rollout has begun' };
  }
  if (rollout.observedGeneration < rollout.generation) {
    return {
      state: 'late',
      ready: 0,
      wanted: desired,
      message: "the cluster's controller has not taken it up",
    };
  }
  // Old pods may be ready, too, but whatever exceeds their number must be new.
  const readyOfNew = Math.max(0, Math.min(ready - oldPodCount(rollout), updated));
  return { state: 'late', ready: readyOfNew, wanted: desired, message: describeProgress(rollout) };
}

function oldPodCount({ total, updated }: RolloutStatus): number {
  return Math.max(0, total - updated);
}

function describeProgress(rollout: RolloutStatus): string {
  const { desired, updated, available } = rollout;
  const oldPods = oldPodCount(rollout);
  return oldPods === 0
    ? `${updated} of ${desired} pods replaced, ${available} available`
    : `${updated} of ${desired} pods replaced, ${oldPods} old ${plural(oldPods, 'one still runs', 'ones still run')}`;
}

/**
 * The outcome once the rollout has ended; undefined until then. Like `kubectl rollout status`, this looks
 * only at the status.
 */
export function evaluateRollout(
  kind: WorkloadKind,
  rollout: RolloutStatus,
  minGeneration: number,
): RolloutOutcome | undefined {
  const { generation, observedGeneration, desired } = rollout;
  if (generation < minGeneration || observedGeneration < generation) return undefined;
  const isStuck = rollout.conditions.some(
    ({ type, reason }) => type === 'Progressing' && reason === 'ProgressDeadlineExceeded',
  );
  if (isStuck) {
    return {
      state: 'failed',
      reason: 'ProgressDeadlineExceeded',
      message: `its new pods were not ready in time: ${describeProgress(rollout)}`,
    };
  }
  const isReplaced = rollout.updated >= desired && rollout.total <= rollout.updated;
  const isSettled = kind !== 'StatefulSet' || !rollout.revisionsDiffer;
  const isServing = rollout.ready >= desired && rollout.available >= desired;
  return isReplaced && isSettled && isServing ? { state: 'ready', replicas: desired } : undefined;
}

async function fetchWorkload(
  api: KubernetesApi,
  workload: WorkloadName,
  call: Call,
): Promise<WorkloadSummary> {
  const { kind, namespace, name } = workload;
  const where = { kind, namespace, name };
  const doing = `reading ${kind} ${formatObjectName(workload)}`;
  const object = await api.get(where, doing, call);
  try {
    return readWorkload(kind, object);
  } catch {
    throw unexpectedAnswer({ verb: 'get', where, doing });
  }
}

/** A brief outage of the API server doesn't end the wait. */
function ignoreUnreachable(error: unknown): 'gone' | undefined {
  if (isFault(error, 'kubernetes-missing')) return 'gone';
  if (isFault(error)) return undefined;
  throw error;
}
