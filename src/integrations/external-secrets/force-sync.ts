/** Forces an ExternalSecret to sync by annotating it. */

import { annotatedAt, annotateOnce } from '../../clients/kubernetes/api.ts';
import { ChangeWaiter } from '../../clients/kubernetes/changes.ts';
import { unexpectedAnswer } from '../../clients/kubernetes/errors.ts';
import type { Call } from '../../core/call.ts';
import { ChatelaineError } from '../../core/errors.ts';
import { isTimeout } from '../../core/interruption.ts';
import type { ObjectName } from '../../core/names.ts';
import { formatObjectName } from '../../core/names.ts';
import type { GeneratedValue, Store, SyncOutcome, SyncTarget, SyncTicket } from '../../ports/secret-sync.ts';
import { describeGenerated } from '../../ports/secret-sync.ts';
import type { DeliveryContext } from '../delivery-context.ts';
import { ignoreUnreachable } from '../delivery-context.ts';
import type { SecretSummary } from './external-secret.ts';
import { readExternalSecret } from './external-secret.ts';
import type { EventSummary, Explanation, Warning } from './sync-failures.ts';
import { explainFailure, newestWarning, withPath } from './sync-failures.ts';
import { noNewValueReason } from './sync-rules.ts';
import { syncedResourceVersion } from './synced-version.ts';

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

  /**
   * The cache may be older than the bot's annotation. Only a cached object that has the annotation is certainly
   * recent enough.
   */
  #checkCache(): SyncOutcome | undefined {
    const secret = this.#context.cache.secrets.summary(this.#ticket.name);
    if (secret === undefined || secret.uid !== this.#ticket.uid || secret.mark !== this.#ticket.mark)
      return undefined;
    return this.#evaluate(secret);
  }

  #evaluate(secret: SecretSummary): SyncOutcome | undefined {
    this.#latest = secret;
    // External Secrets no longer syncs an object that is being deleted; it only removes its finalizer.
    if (secret.deleting) return { state: 'gone' };
    const unprovable = this.#context.cache.secrets.view(secret)?.secret.unprovable ?? [];
    return evaluateStatus(secret, this.#ticket, unprovable);
  }

  /** Polls occasionally, and sooner after a failure, because the watch doesn't report a repeated failure. */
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

/** The outcome if the status didn't reflect the forced sync in time, and no new failure was observed. */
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
 * Returns the outcome once the status reflects the forced sync, and undefined until then. Any status other than the
 * one in the PATCH response is newer, because a reconcile of an older version fails with a conflict when it writes
 * the status. A later change by someone else therefore does no harm. Even with Ready=True, the reason can say that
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
 * Returns the failure if it happened after the annotation, judged by its timestamp or by its absence from the first
 * observation. Timestamps are in whole seconds, so a failure in the same second as the annotation counts. The caller
 * gives External Secrets time to recover from it.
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
