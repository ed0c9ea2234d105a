/** Maps the cause of a sync failure to the key under which its incident is stored. */

import type { SyncDoubt } from '../../../core/reasons/external-secrets.ts';
import type { SyncFailureCause } from '../../../core/reasons/sync-failures.ts';

/**
 * Incidents are stored under these texts. They are never shown, and must not change. Otherwise an upgrade
 * would close the open incident and post a duplicate.
 */
const storedKeys: Partial<Record<FailureCause, string>> = {
  'permission-denied': 'permission denied',
  'key-missing': 'a key that it reads is missing in Vault',
  'path-missing': 'the secret does not exist',
  'store-missing': 'its store does not exist',
  'namespace-not-allowed': 'its store may not be used from this namespace',
  'target-immutable': 'its target Secret is immutable',
  'target-taken': 'its target Secret belongs to another ExternalSecret',
  'template-failed': 'its template failed',
  'decoding-failed': 'the value could not be decoded',
  'key-name-invalid': 'a property has a name that a Secret can’t have',
  'rate-limited': 'Vault refuses more requests for now',
  'write-conflict': 'somebody else changed the Secret at the same moment',
  unrecognised: 'External Secrets says something that is not known here',
  'target-missing': 'the Secret that it adds to doesn’t exist (creationPolicy: Merge)',
  'target-deleted': 'its deletionPolicy is Delete, and it deleted its Secret for want of data',
  'target-retained': 'it found no data, and left its Secret as it was',
};

type FailureCause = SyncFailureCause | SyncDoubt['code'] | 'unrecognised';

export function failureGroup(cause: FailureCause): string {
  return storedKeys[cause] ?? cause;
}
