/** The reasons why an ExternalSecret can't deliver a new value verifiably. */

import { parseDuration } from '../../core/time.ts';
import type { SecretRead, UpdateBlocker } from '../../ports/secret-sync.ts';
import type { SecretSummary } from './external-secret.ts';
import { describePin } from './pins.ts';

/**
 * Why a sync can't be forced; undefined if it can. Follows shouldRefresh in External Secrets, and was tested against
 * the real operator.
 */
export function unsyncableReason(summary: SecretSummary): string | undefined {
  if (summary.deleting) return 'it is being deleted';
  if (summary.owner !== undefined) {
    return `it is managed by ClusterExternalSecret ${summary.owner}. To force a sync, annotate the ClusterExternalSecret`;
  }
  // An ExternalSecret that has never synced is still synced once, whatever its refresh policy.
  if (summary.syncedResourceVersion === undefined || summary.syncedResourceVersion === '') return undefined;
  if (summary.refreshPolicy === 'CreatedOnce') {
    return 'its refreshPolicy is CreatedOnce, so External Secrets never refreshes it';
  }
  if (summary.refreshPolicy === 'Periodic' && parseDuration(summary.refreshInterval) <= 0) {
    return `its refreshInterval is ${summary.refreshInterval}, so External Secrets never refreshes it`;
  }
  return undefined;
}

/** Why the Secret never changes again, whatever is written to Vault. */
export function findUpdateBlocker(summary: SecretSummary): UpdateBlocker | undefined {
  const { refreshPolicy, refreshInterval, immutable, creationPolicy } = summary;
  if (creationPolicy === 'None')
    return { why: 'it doesn’t create a Secret', fix: 'set spec.target.creationPolicy to Owner' };
  // An ExternalSecret that has never synced is still synced once, whatever its refresh policy.
  if (summary.syncedResourceVersion === undefined || summary.syncedResourceVersion === '') return undefined;
  if (immutable) return { why: 'its Secret is immutable', fix: 'remove spec.target.immutable' };
  if (refreshPolicy === 'CreatedOnce')
    return { why: 'its refreshPolicy is CreatedOnce', fix: 'set spec.refreshPolicy to Periodic' };
  if (refreshPolicy === 'Periodic' && parseDuration(refreshInterval) <= 0)
    return { why: `its refreshInterval is ${refreshInterval}`, fix: 'set spec.refreshInterval to 1h' };
  return undefined;
}

/** The reasons why Ready=True wouldn't verify that the new value is in the Secret. */
export function unprovableReasons(
  summary: SecretSummary,
  reads: readonly Pick<SecretRead, 'path' | 'version'>[],
  mount: string,
): readonly string[] {
  const reasons: string[] = [];
  if (summary.immutable) reasons.push('its target Secret is immutable');
  for (const read of reads) {
    if (read.version !== undefined) reasons.push(describePin(read, mount));
  }
  if (summary.creationPolicy === 'None')
    reasons.push('its creationPolicy is None, so it doesn’t create a Secret');
  const noNewValue = noNewValueReason(summary);
  return noNewValue === undefined ? reasons : [...reasons, noNewValue];
}

/**
 * Why no new value was written although Ready=True. `secret retained` has the reason SecretSynced; only its message
 * distinguishes it from a sync.
 */
export function noNewValueReason({ ready }: Pick<SecretSummary, 'ready'>): string | undefined {
  if (ready.status !== 'True') return undefined;
  if (ready.reason === 'SecretMissing') {
    return 'the target Secret doesn’t exist (creationPolicy: Merge)';
  }
  if (ready.reason === 'SecretDeleted') {
    return 'no data was found in Vault, so the Secret was deleted (deletionPolicy: Delete)';
  }
  if (ready.message.startsWith('secret retained'))
    return 'no data was found in Vault, so the Secret was not updated';
  return undefined;
}
