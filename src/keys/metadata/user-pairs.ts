/** Stores the state of a user pair in custom_metadata. */

import { activeUserField } from '../../core/ports/secret-sync.ts';
import type { MetadataPatch } from '../../core/ports/vault.ts';
import type { StoredEntries } from './lists.ts';

/** Records which of the two database users of a user pair the apps use, and since when. */
export interface SwitchRecord {
  /**
   * The value of the `active` metadata key when this record was written. If `active` differs now, someone else has
   * switched logins.
   */
  readonly key: string;
  readonly operation: string;
  /** ISO 8601 */
  readonly at: string;
  /** When Vault had last set this login's password. */
  readonly lastRotation: string;
  /** Whether every app was verified to use this login, so that the other login is unused. */
  readonly isProven: boolean;
}

const switchKey = 'chatelaine-login';

export function readSwitchRecord({ custom }: StoredEntries): SwitchRecord | undefined {
  const [key, operation, at, lastRotation, proven] = (custom[switchKey] ?? '').split('|');
  if (key === undefined || operation === undefined || at === undefined || lastRotation === undefined)
    return undefined;
  return { key, operation, at, lastRotation, isProven: proven === 'proven' };
}

/** The name of the login that External Secrets puts into the Secret. */
export function readActiveUserKey({ custom }: StoredEntries): string | undefined {
  return custom[activeUserField];
}

export function switchRecordPatch(record: SwitchRecord): Record<string, string> {
  const { key, operation, at, lastRotation, isProven } = record;
  const text = [key, operation, at, lastRotation, ...(isProven ? ['proven'] : [])].join('|');
  return { [switchKey]: text };
}

/** Names the idle role whose password is being changed. The entry remains if Vault never confirms the change. */
const changingKey = 'chatelaine-login-changing';

export function readChangingUser({ custom }: StoredEntries): string | undefined {
  return custom[changingKey];
}

export function changingUserPatch(role: string | null): MetadataPatch {
  return { [changingKey]: role };
}
