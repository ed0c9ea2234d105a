/** Lists the names that a user can see in the clusters. Whatever its shape, such a name is never a typed value. */

import { locate, noFocus } from '../../../core/names/locate.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';

export function namesIn(secret: SyncedSecret): readonly string[] {
  const { name, targetSecret, reads, template, staticRoles = [], dynamicRoles = [] } = secret;
  const { cluster, namespace } = locate(noFocus, secret);
  const inVault = reads.flatMap(({ path, property }) => [
    ...path.split('/'),
    ...(property ? [property] : []),
  ]);
  return [
    ...(cluster ? [cluster] : []),
    namespace,
    name,
    targetSecret,
    ...inVault,
    ...[...staticRoles, ...dynamicRoles].map((role) => role.name),
    ...(template?.takes ?? []),
  ];
}

/** Returns a test for whether a word, or each part of a path or a list, is a name. Lists the names on first use. */
export function isNameAmong(listSecrets: () => readonly SyncedSecret[]): (word: string) => boolean {
  let names: ReadonlySet<string> | undefined;
  return (word) => {
    const known = (names ??= new Set(listSecrets().flatMap(namesIn)));
    return known.has(word) || word.split(/[/:,]/).every((part) => known.has(part));
  };
}

/** Whether the target may be a secret that reads a whole path, so that only Vault knows its keys. */
export function hasUnlistedKeys(secrets: readonly SyncedSecret[], target: string): boolean {
  return secrets.some(({ name, targetSecret, reads }) =>
    reads.some(
      ({ path, property }) =>
        property === undefined && [name, targetSecret, path].some((each) => target.endsWith(each)),
    ),
  );
}
