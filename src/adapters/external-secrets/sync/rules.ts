/** The reasons why an ExternalSecret can't deliver a new value verifiably. */

import type { SecretRead } from '../../../core/ports/secret-sync.ts';
import type { SyncDoubt } from '../../../core/reasons/external-secrets.ts';
import type { Reason } from '../../../core/reasons/reason.ts';
import type { UpdateBlocker } from '../../../core/reasons/update-blockers.ts';
import { parseDuration } from '../../../core/time.ts';
import type { SecretSummary } from '../external-secret.ts';

/**
 * Why a sync can't be forced; undefined if it can. Follows shouldRefresh in External Secrets, and was tested against
 * the real operator.
 */
export function unsyncableReason(summary: SecretSummary): Reason | undefined {
  if (summary.deleting) return { code: 'being-deleted' };
  if (summary.owner !== undefined) {
    return { code: 'owned-by-cluster-external-secret', owner: summary.owner };
  }
  // An ExternalSecret that has never synced is still synced once, whatever its refresh policy.
  return summary.syncedResourceVersion ? findRefreshBlocker(summary) : undefined;
}

/** Why the Secret never changes again, whatever is written to Vault. */
export function findUpdateBlocker(summary: SecretSummary): UpdateBlocker | undefined {
  if (summary.creationPolicy === 'None') return { code: 'no-secret' };
  // An ExternalSecret that has never synced is still synced once, whatever its refresh policy.
  if (!summary.syncedResourceVersion) return undefined;
  return summary.immutable ? { code: 'immutable' } : findRefreshBlocker(summary);
}

function findRefreshBlocker(summary: SecretSummary): Extract<UpdateBlocker, Reason> | undefined {
  const { refreshPolicy, refreshInterval } = summary;
  if (refreshPolicy === 'CreatedOnce') return { code: 'created-once' };
  if (refreshPolicy === 'Periodic' && parseDuration(refreshInterval) <= 0)
    return { code: 'no-refresh-interval', interval: refreshInterval };
  return undefined;
}

/** The reasons why Ready=True wouldn't verify that the new value is in the Secret. */
export function unverifiableReasons(
  summary: SecretSummary,
  reads: readonly Pick<SecretRead, 'path' | 'version'>[],
  mount: string,
): readonly SyncDoubt[] {
  const reasons: SyncDoubt[] = [];
  if (summary.immutable) reasons.push({ code: 'target-immutable' });
  for (const { path, version } of reads) {
    if (version !== undefined) reasons.push({ code: 'path-pinned', mount, path, version });
  }
  if (summary.creationPolicy === 'None') reasons.push({ code: 'creation-policy-none' });
  const noNewValue = noNewValueReason(summary);
  return noNewValue === undefined ? reasons : [...reasons, noNewValue];
}

/**
 * Why no new value was written although Ready=True. `secret retained` has the reason SecretSynced; only its message
 * distinguishes it from a sync.
 */
export function noNewValueReason({ ready }: Pick<SecretSummary, 'ready'>): SyncDoubt | undefined {
  if (ready.status !== 'True') return undefined;
  if (ready.reason === 'SecretMissing') {
    return { code: 'target-missing' };
  }
  if (ready.reason === 'SecretDeleted') {
    return { code: 'target-deleted' };
  }
  if (ready.message.startsWith('secret retained')) return { code: 'target-retained' };
  return undefined;
}
