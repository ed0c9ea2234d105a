/** Records in custom_metadata what remains to be done at an issuer, so that it outlives the operation. */

import { KeyName } from '../../core/names/names.ts';
import { issueReceipt, receiptKey } from '../../core/ports/issuer-job.ts';
import type { MetadataPatch } from '../../core/ports/vault.ts';
import { entriesPatch, readEntries, type StoredEntries } from './lists.ts';
import type { Versioned } from './values/records.ts';

export interface CredentialRecord {
  readonly key: KeyName;
  /** The last version with the old credential. The record is written before the next version is. */
  readonly version: number;
  /**
   * valid: nobody has tried to revoke it. unknown: it may still work. unapplied: the database may still have this
   * password instead of the newer one.
   */
  readonly state: 'valid' | 'unknown' | 'disabled' | 'unapplied';
  /** When a disabled credential is due for deletion (ISO 8601). */
  readonly deleteAt?: string | undefined;
}

/** Each record has its own metadata entry, so that a deletion and a rotation never overwrite each other's. */
const prefix = 'chatelaine-old-v';

/** Returns the records, oldest first. A state that can't be parsed counts as unknown. */
export function readCredentialRecords(
  { custom }: StoredEntries,
  only?: KeyName,
): readonly CredentialRecord[] {
  return Object.keys(custom)
    .filter((name) => name.startsWith(prefix))
    .flatMap((name) => {
      const [, version, text] = /^([1-9]\d{0,8})-(.+)$/.exec(name.slice(prefix.length)) ?? [];
      const key = KeyName.safeParse(text).data;
      return key === undefined || key !== (only ?? key)
        ? []
        : { key, version: Number(version), ...parseState(custom[name]) };
    })
    .toSorted((a, b) => a.version - b.version);
}

function parseState(text = ''): Pick<CredentialRecord, 'state' | 'deleteAt'> {
  const [state, deleteAt = ''] = text.split('|');
  if (state === 'disabled' && !Number.isNaN(Date.parse(deleteAt))) return { state, deleteAt };
  return { state: state === 'valid' || state === 'unapplied' ? state : 'unknown' };
}

/** Without a state, the records are removed. */
export function credentialRecordsPatch(
  key: KeyName,
  versions: readonly number[],
  { state, deleteAt }: Partial<CredentialRecord> = {},
): MetadataPatch {
  const text = state === undefined ? null : [state, deleteAt].filter(Boolean).join('|');
  return Object.fromEntries(versions.map((version) => [`${prefix}${version}-${key}`, text]));
}

/** The credentials that were replaced, and may still work. */
export function unrevokedCredentials({ custom, currentVersion }: Versioned): readonly CredentialRecord[] {
  return readCredentialRecords({ custom }).filter(
    ({ state, version }) => (state === 'valid' || state === 'unknown') && version < currentVersion,
  );
}

export function isDueForDeletion({ deleteAt }: CredentialRecord, now: number): boolean {
  return deleteAt !== undefined && Date.parse(deleteAt) <= now;
}

/** Lists `KEY=ISSUER`. It only selects advice: the configuration decides how a key is rotated. */
const issuersKey = 'chatelaine-rotated-at-issuer';

export function wasRotatedAtIssuer({ custom }: StoredEntries, key: string): boolean {
  return readEntries(custom, issuersKey).has(key);
}

export function rotatedAtIssuerPatch(
  { custom }: StoredEntries,
  keys: readonly KeyName[],
  issuer: string,
): MetadataPatch {
  const added = keys.map((key) => [key, issuer] as const);
  return entriesPatch(custom, issuersKey, new Map([...readEntries(custom, issuersKey), ...added]));
}

/** Whether the worker says that it wrote the newest version. */
export function hasIssuerReceipt({ custom, currentVersion }: Versioned, key: KeyName): boolean {
  return custom[receiptKey] === issueReceipt(key, currentVersion);
}

/** Metadata that was copied from another path could have the worker's receipt for the next version. */
export function withoutReceiptPatch({ custom }: StoredEntries): MetadataPatch {
  return receiptKey in custom ? { [receiptKey]: null } : {};
}

/** Whether an issuer has ever changed a key of the path. */
export function showsIssuer({ custom }: StoredEntries): boolean {
  return Object.keys(custom).some(
    (name) => name.startsWith(prefix) || name === issuersKey || name === receiptKey,
  );
}
