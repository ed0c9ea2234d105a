/** Stores the state of a dual login in custom_metadata. */

import type { CustomMetadata, MetadataPatch } from './metadata.ts';

/** Since when apps have one of two logins that take turns. */
export interface LoginRecord {
  /** As in `active`. Somebody else has switched if that says something else. */
  readonly key: string;
  readonly operation: string;
  /** ISO 8601 */
  readonly at: string;
  /** When Vault had set its password. */
  readonly lastRotation: string;
  /** Whether every app was seen to have it, so that nobody uses the other one. */
  readonly isProven: boolean;
}

const loginKey = 'chatelaine-login';

export function readLoginRecord(custom: CustomMetadata): LoginRecord | undefined {
  const [key, operation, at, lastRotation, proven] = (custom[loginKey] ?? '').split('|');
  if (key === undefined || operation === undefined || at === undefined || lastRotation === undefined)
    return undefined;
  return { key, operation, at, lastRotation, isProven: proven === 'proven' };
}

export function loginRecordPatch(record: LoginRecord): Record<string, string> {
  const { key, operation, at, lastRotation, isProven } = record;
  const text = [key, operation, at, lastRotation, ...(isProven ? ['proven'] : [])].join('|');
  return { [loginKey]: text };
}

/** Whose password is being changed while apps have the other login. It stays there if Vault never says that it is done. */
const changingKey = 'chatelaine-login-changing';

export function readChangingLogin(custom: CustomMetadata): string | undefined {
  return custom[changingKey];
}

export function changingLoginPatch(role: string | null): MetadataPatch {
  return { [changingKey]: role };
}
