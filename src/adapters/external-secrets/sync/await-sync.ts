/** Waits for the outcome of a forced sync. */

import type { Call } from '../../../core/async/call.ts';
import { pollUntilDeadline } from '../../../core/async/poll.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import type { SyncOutcome, SyncTicket } from '../../../core/ports/secret-sync.ts';
import { annotatedAt } from '../../clients/kubernetes/annotate.ts';
import { ChangeWaiter, ignoreUnreachable } from '../../clients/kubernetes/changes.ts';
import { parseSecret, type SecretSummary } from '../external-secret.ts';
import { unverifiableFor } from '../pins.ts';
import { readFailed } from '../ready-messages.ts';
import type { SyncContext } from './context.ts';
import { newestWarning, reportsCreation } from './events.ts';
import { refineCause } from './explain-failure.ts';
import { evaluateStatus, type FailedSync, newerFailure, type Observation, timedOutSync } from './outcome.ts';
import { findVaultOutage } from './vault-outage.ts';

export async function awaitSync(context: SyncContext, ticket: SyncTicket, call: Call): Promise<SyncOutcome> {
  const waiter = new ChangeWaiter(context.changes, 'ExternalSecret', ticket.name, context.clock);
  try {
    return await new SyncWatch(context, ticket, call).run(waiter);
  } finally {
    waiter.close();
  }
}

class SyncWatch {
  readonly #context: SyncContext;
  readonly #ticket: SyncTicket;
  readonly #call: Call;
  #latest: SecretSummary | undefined;
  #lastReadAt: number;
  #firstObservation: Observation | undefined;
  #failure: FailedSync | undefined;
  #failingSince = 0;
  /** External Secrets backs off, so it may retry long after the outage. The wait then lasts until its deadline. */
  #hasSeenOutage = false;

  constructor(context: SyncContext, ticket: SyncTicket, call: Call) {
    this.#context = context;
    this.#ticket = ticket;
    this.#call = call;
    this.#lastReadAt = context.clock.monotonic();
  }

  async run(waiter: ChangeWaiter): Promise<SyncOutcome> {
    const outcome = await pollUntilDeadline(
      { clock: this.#context.clock, call: this.#call },
      { intervalMs: () => this.#msUntilRead(), waiter },
      () => this.#checkCache() ?? this.#checkServer(),
    );
    const isImmutable = outcome?.state === 'unverifiable' && outcome.reason.code === 'target-immutable';
    if (isImmutable && (await this.#hasCreatedSecret())) return { state: 'live' };
    return outcome ?? this.#failure ?? timedOutSync(this.#latest, this.#context.index.stores());
  }

  /** A first sync also succeeds if it leaves someone else's Secret as it is. Its Event can come after the status. */
  async #hasCreatedSecret(): Promise<boolean> {
    if (this.#ticket.before !== '') return false;
    const { clock } = this.#context;
    const end = clock.monotonic() + 3_000;
    const check = async (): Promise<boolean | undefined> =>
      reportsCreation(await this.#events()) || (clock.monotonic() < end ? undefined : false);
    return (await pollUntilDeadline({ clock, call: this.#call }, { intervalMs: 250 }, check)) === true;
  }

  /**
   * Looks for the outcome in the cached ExternalSecret. The cached copy may be older than the bot's request, so it is
   * used only if it has the bot's `force-sync` value.
   */
  #checkCache(): SyncOutcome | undefined {
    const secret = this.#context.index.summary(this.#ticket.name);
    if (secret === undefined || secret.uid !== this.#ticket.uid || secret.mark !== this.#ticket.mark)
      return undefined;
    return this.#evaluate(secret);
  }

  #evaluate(secret: SecretSummary): SyncOutcome | undefined {
    this.#latest = secret;
    // External Secrets no longer syncs an object that is being deleted; it only removes its finalizer.
    if (secret.deleting) return { state: 'gone' };
    const { index } = this.#context;
    const reader = index.resolve(secret)?.secret;
    const unverifiable = reader === undefined ? [] : unverifiableFor(reader, this.#ticket.write);
    return evaluateStatus(secret, this.#ticket, unverifiable.concat(this.#ticket.doubt ?? []));
  }

  /**
   * Reads the ExternalSecret from the API server if the next poll is due. Polls are more frequent while it is
   * failing, because the watch doesn't report a repeated failure.
   */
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
    const { changes, clock, fallbackPollMs } = this.#context;
    const failing = this.#latest?.ready.status === 'False' && this.#failure === undefined;
    // Poll less often the more syncs are in progress, because most of them are only waiting in the operator's queue.
    const failingPollMs = Math.min(fallbackPollMs, Math.max(500, 125 * changes.watched));
    return this.#lastReadAt + (failing ? failingPollMs : fallbackPollMs) - clock.monotonic();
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
    const observation = { secret, ...newestWarning(await this.#events()) };
    this.#firstObservation =
      this.#firstObservation?.readable === true
        ? this.#firstObservation
        : { ...observation, secret: this.#firstObservation?.secret ?? secret };
    const failed = newerFailure(observation, this.#firstObservation, markedAt);
    return failed && (await this.#reportIfFinal(failed, secret));
  }

  async #reportIfFinal(failed: FailedSync, secret: SecretSummary): Promise<FailedSync | undefined> {
    const now = this.#context.clock.monotonic();
    if (this.#failure === undefined) this.#failingSince = now;
    const isReadFailure = secret.ready.message === readFailed;
    this.#failure = isReadFailure ? await this.#examineRead(failed, secret) : failed;
    if (isReadFailure && this.#hasSeenOutage) return undefined;
    return now - this.#failingSince >= this.#context.failureGraceMs ? this.#failure : undefined;
  }

  /** The status of a failed read doesn't say whether Vault or the store is the cause, so the bot checks both. */
  async #examineRead(failed: FailedSync, secret: SecretSummary): Promise<FailedSync> {
    const outage = await findVaultOutage(this.#context, this.#call);
    this.#hasSeenOutage ||= outage === 'vault-unreachable';
    const { reason } = failed;
    if (reason.code !== 'sync-failed') return failed;
    const cause = refineCause(reason.cause, this.#context.index.storeOf(secret), outage);
    return { ...failed, reason: { ...reason, cause } };
  }

  async #read(): Promise<unknown> {
    const { name } = this.#ticket;
    const where = { kind: 'ExternalSecret', namespace: name.namespace, name: name.name } as const;
    const activity = `reading ExternalSecret ${formatObjectName(name)}`;
    return this.#context.api.get(where, activity, this.#call).catch(ignoreUnreachable);
  }

  async #events(): Promise<unknown> {
    const { namespace } = this.#ticket.name;
    const query = { fieldSelector: `involvedObject.uid=${this.#ticket.uid}`, limit: '100' };
    const activity = `reading the Events of ${formatObjectName(this.#ticket.name)}`;
    return this.#context.api
      .get({ kind: 'Event', namespace }, activity, this.#call, query)
      .catch(() => undefined);
  }
}
