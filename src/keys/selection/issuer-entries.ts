/** Finds the keys of a path that an issuer manages. */

import type { KeyName, VaultPath } from '../../core/names/names.ts';
import type { IssuerEntry } from '../../core/ports/issuers.ts';
import type { Ports } from '../../engine/operation.ts';

export type WorkerPort = Pick<Ports, 'worker'>;

/** An ID and its secret always change together. */
export function keysOfEntry({ idKey, secretKey }: Pick<IssuerEntry, 'idKey' | 'secretKey'>): KeyName[] {
  return idKey === undefined ? [secretKey] : [idKey, secretKey];
}

/** Returns the path's entries that have one of these keys, or all of them if no key is given. */
export function issuerEntriesAt(
  { worker }: WorkerPort,
  path: VaultPath | undefined,
  keys: readonly KeyName[] = [],
): readonly IssuerEntry[] {
  return (worker?.issuers?.entries ?? []).filter(
    (entry) =>
      entry.path === path && (keys.length === 0 || keysOfEntry(entry).some((key) => keys.includes(key))),
  );
}

export function managedKeysAt(ports: WorkerPort, path: VaultPath): readonly KeyName[] {
  return issuerEntriesAt(ports, path).flatMap(keysOfEntry);
}

/** Splits keys into the groups that one rotation can replace: one for each entry, and one for the rest. */
export function splitByIssuer(
  ports: WorkerPort,
  path: VaultPath,
  keys: readonly KeyName[],
): readonly KeyName[][] {
  const groups = keys.length === 0 ? [] : issuerEntriesAt(ports, path, keys).map(keysOfEntry);
  const rest = keys.filter((key) => !groups.flat().includes(key));
  return rest.length === 0 ? groups : [...groups, rest];
}
