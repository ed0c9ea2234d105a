/** Decides from an ExternalSecret's status how a forced sync has ended. */

import type { Store, SyncOutcome, SyncTicket } from '../../../core/ports/secret-sync.ts';
import type { SyncDoubt } from '../../../core/reasons/external-secrets.ts';
import type { Reason } from '../../../core/reasons/reason.ts';
import type { SecretSummary } from '../external-secret.ts';
import type { EventSummary, Warning } from './events.ts';
import { explainSync, firstRemoteKey } from './explain-failure.ts';
import { noNewValueReason } from './rules.ts';

export type FailedSync = SyncOutcome & { readonly state: 'failed' };

/** The object at one moment of the wait, with the newest warning about it. */
export interface Observation extends EventSummary {
  readonly secret: SecretSummary;
}

/** The outcome if the status didn't reflect the forced sync in time, and no new failure was observed. */
export function timedOutSync(latest: SecretSummary | undefined, stores: readonly Store[]): SyncOutcome {
  const store = latest && storeProblem(latest, stores);
  if (store !== undefined) return { state: 'late', reason: store };
  const isFailing = latest?.ready.status === 'False';
  return {
    state: 'late',
    reason: isFailing ? { code: 'still-failing', status: latest.ready.message } : { code: 'not-synced-yet' },
  };
}

function storeProblem({ store, name }: SecretSummary, stores: readonly Store[]): Reason | undefined {
  const namespace = store.kind === 'SecretStore' ? name.namespace : undefined;
  const found = stores.find(
    (each) => each.kind === store.kind && each.name === store.name && each.namespace === namespace,
  );
  if (found === undefined || found.ready.status === 'True') return undefined;
  return { code: 'store-not-ready', store: store.name, status: found.ready.reason };
}

/**
 * Returns the outcome once the status reflects the forced sync, and undefined until then.
 *
 * Any `syncedResourceVersion` other than the one in the response to the bot's PATCH comes from a sync that started
 * after that PATCH. A sync that started earlier can't write the status, because its write fails with a conflict. So
 * the sync is recognised even if someone else changes the object afterwards.
 *
 * Ready=True isn't enough for success, because its reason can say that nothing was written.
 */
export function evaluateStatus(
  secret: SecretSummary,
  ticket: SyncTicket,
  [first, ...rest]: readonly SyncDoubt[],
): SyncOutcome | undefined {
  const status = secret.syncedResourceVersion ?? '';
  const answered = status === ticket.expected || (status !== ticket.before && status !== '');
  if (!answered || secret.ready.status !== 'True') return undefined;
  const noNewValue = noNewValueReason(secret);
  if (noNewValue !== undefined) return { state: 'unverifiable', reason: noNewValue };
  if (secret.ready.reason !== 'SecretSynced') {
    return {
      state: 'unverifiable',
      reason: { code: 'unexpected-ready-reason', status: secret.ready.reason },
    };
  }
  if (first === undefined) return { state: 'live' };
  return {
    state: 'unverifiable',
    reason: rest.length === 0 ? first : { code: 'several-doubts', first, rest },
  };
}

/**
 * Returns the ExternalSecret's failure if it happened after the bot set `force-sync` (at `markedAt`), and undefined
 * for an older one. A failure is new if its timestamp says so, or if it wasn't there when the bot first looked
 * (`first`). Timestamps are in whole seconds, so a failure in the same second as the annotation is treated as new.
 * The caller gives External Secrets time to recover before it reports the failure.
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

function failureOf(secret: SecretSummary, warning: Warning | undefined): FailedSync {
  const cause = explainSync(secret, warning)?.cause;
  const { namespace, name } = secret.name;
  return {
    state: 'failed',
    reason:
      cause === undefined
        ? { code: 'sync-failed-unrecognised', status: secret.ready.message, namespace, name }
        : { code: 'sync-failed', cause, path: firstRemoteKey(secret) },
  };
}
