/** Finds the keys that stored data may depend on, for the code that keeps an old value from being lost. */

import type { KeyName, VaultPath } from '../../core/names/names.ts';
import type { StoredEntries } from '../metadata/lists.ts';
import { isConfirmedRotatable, markedEncryptionKeys, readLocations } from '../metadata/locations.ts';
import { includesKey } from '../selection/missing.ts';
import type { UsagePorts } from '../selection/names-in-use.ts';
import { mayProtectData, recogniseKeys } from '../selection/recognise.ts';

interface DataKeys {
  readonly marked: readonly KeyName[];
  /** Also has the keys whose mark can't be read. */
  readonly mayBeMarked: readonly KeyName[];
  readonly suspected: readonly KeyName[];
}

/** `external` only clears a replaceable private key, because a stored `external` may also stand for an encryption key. */
export function findDataKeys(
  ports: UsagePorts,
  { path, metadata }: { readonly path: VaultPath; readonly metadata: StoredEntries },
  keys: readonly KeyName[],
): DataKeys {
  const recorded = readLocations(metadata, keys);
  const marks = markedEncryptionKeys(metadata);
  return {
    marked: keys.filter((key) => recorded.get(key) === 'encryption-key'),
    mayBeMarked: keys.filter((key) => includesKey(marks, key)),
    suspected: [...recogniseKeys(ports, path, keys)].flatMap(([key, each]) => {
      const isVendors =
        recorded.get(key) === 'external' && each.isPrivateKey && each.identity?.kind !== 'data';
      return mayProtectData(each) && !isVendors && !isConfirmedRotatable(metadata, key) ? key : [];
    }),
  };
}
