/** Finds the keys that no generated value may replace, even if the request says that they are stored only in Vault. */

import type { KeyName, VaultPath } from '../../core/names/names.ts';
import type { Ports } from '../../engine/operation.ts';
import type { Refusal } from '../../refusals/refusal.ts';
import type { StoredEntries } from '../metadata/lists.ts';
import {
  isConfirmedRotatable,
  locations,
  readLocations,
  type StoredLocation,
} from '../metadata/locations.ts';
import { hasUnreadableRecipe } from '../metadata/recipes.ts';
import { findRefusedKeys, findSuspectedEncryptionKeys } from './encryption.ts';
import { findOrigin } from './identity.ts';

export interface ProtectionQuery {
  /** `media/jellyfin` */
  readonly target: string;
  readonly path: VaultPath;
  readonly metadata: StoredEntries;
  readonly keys: readonly KeyName[];
  /** The keys that Vault has. Default: all of `keys`. */
  readonly existing?: readonly KeyName[];
  /** Whether the request specifies a format, so that the stored recipe isn't needed. */
  readonly hasFormat?: boolean | undefined;
  /** Set for a schedule or a batch, where nobody sees a question or a warning in time. */
  readonly isUnattended?: boolean;
}

export function findProtections(
  ports: Pick<Ports, 'secretSync' | 'workloads'>,
  { target, path, metadata, keys, existing = keys, hasFormat = false, isUnattended }: ProtectionQuery,
): ReadonlyMap<KeyName, Refusal> {
  const stored = readLocations(metadata, keys);
  const suspected = findSuspectedEncryptionKeys(ports, path, existing);
  const guarded = [...findRefusedKeys(ports, path, existing), ...(isUnattended ? suspected : [])];
  const refusalOf = (key: KeyName): Refusal => {
    if (suspected.includes(key)) return { code: 'suspected-encryption-key', target, key };
    const origin = findOrigin(ports, { path, metadata, key, isExternal: true });
    return { code: 'issued-elsewhere', target, key, origin, isUnconfirmed: true };
  };
  const protectionOf = (name: KeyName): Refusal | undefined => {
    const location = stored.get(name);
    const marked = checkNotMarked(target, name, location);
    if (marked !== undefined) return marked;
    // Skip the remaining checks for a key that a third party issued. It is refused elsewhere, with more helpful
    // advice.
    if (location === 'external') return undefined;
    // A suspected encryption key stays protected even if its location is `vault-only`. Users truthfully give that
    // answer for an encryption key that only the app has, although stored data depends on it.
    if (guarded.includes(name) && !isConfirmedRotatable(metadata, name)) return refusalOf(name);
    return !hasFormat && hasUnreadableRecipe(metadata, name)
      ? { code: 'recipe-unreadable', target, key: name }
      : undefined;
  };
  return new Map(
    keys.flatMap((name): [KeyName, Refusal][] => {
      const protection = protectionOf(name);
      return protection === undefined ? [] : [[name, protection]];
    }),
  );
}

/** Refuses a key whose recorded location rules out a generated value, whatever the cluster shows. */
export function checkNotMarked(
  target: string,
  key: KeyName,
  location: StoredLocation | undefined,
): Refusal | undefined {
  if (location === 'encryption-key' || location === 'not-secret') return { code: location, target, key };
  return location === 'unreadable'
    ? { code: 'location-unreadable', target, key, valid: locations }
    : undefined;
}
