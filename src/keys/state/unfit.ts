/** Decides whether a value that nothing reads any more may be used again. */

import { daysUntil } from '../../core/expiry-date.ts';
import type { KeyName } from '../../core/names/names.ts';
import type { SecretMetadata } from '../../core/ports/vault.ts';
import { isMarkedAsLeaked } from '../metadata/leaked-versions.ts';
import { findRestoredOutside } from '../metadata/values/hazards.ts';
import type { keyStateOf } from './read.ts';

/** Judges the key's value in the newest version. `isOnRecord` says that a signed record lists the path as leaked. */
export function whyUnfit(
  { hasLeakedIn, inUse }: ReturnType<typeof keyStateOf>,
  metadata: SecretMetadata,
  { key, now, isOnRecord }: { readonly key: KeyName; readonly now: number; readonly isOnRecord: boolean },
): 'leaked' | 'revoked' | 'expired' | undefined {
  const { currentVersion } = metadata;
  const isLeakErased = isOnRecord && !isMarkedAsLeaked(metadata, 1);
  if (isLeakErased || hasLeakedIn(currentVersion)) return 'leaked';
  if (findRestoredOutside(metadata, currentVersion).includes(key)) return 'leaked';
  if (inUse?.revoked !== undefined) return 'revoked';
  return inUse?.expires !== undefined && daysUntil(inUse.expires, now) <= 0 ? 'expired' : undefined;
}
