/** Finds the values that an ExternalSecret needs, but that Vault lacks. */

import type { Call } from '../../core/async/call.ts';
import { fallBackOn } from '../../core/errors.ts';
import { KeyName, type VaultPath } from '../../core/names/names.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import type { Vault } from '../../core/ports/vault.ts';
import { quote } from '../../core/sanitize.ts';
import { listKeys } from '../../core/text.ts';
import { uniqueBy } from '../../core/unique-by.ts';
import { pathsOf } from '../../engine/permissions/visible-secrets.ts';

export interface KeyAtPath {
  readonly path: VaultPath;
  readonly key: KeyName;
}

/**
 * For each name that the template needs and no extracted path has, returns where it could be stored. A path whose
 * prefix the name has takes precedence over those without one.
 */
export function findMissingInputs(
  { reads, templateInputs, prefixedInputs }: SyncedSecret,
  has: (path: VaultPath, key: KeyName) => boolean,
  names: readonly KeyName[] = templateInputs ?? prefixedInputs ?? [],
): readonly (readonly KeyAtPath[])[] {
  return names.flatMap((name) => {
    const places = reads.flatMap(({ how, path, prefix = '' }) => {
      const key =
        how === 'extract' && name.startsWith(prefix) && KeyName.safeParse(name.slice(prefix.length)).data;
      return key ? { path, key } : [];
    });
    if (places.length === 0 || places.some(({ path, key }) => has(path, key))) return [];
    const prefixed = places.filter(({ key }) => key !== name);
    return [uniqueBy(prefixed.length > 0 ? prefixed : places, ({ path }) => path)];
  });
}

/** The keys that the template may take from this path. `hasElsewhere` rules out those that another path supplies. */
export function inputsAt(
  secret: SyncedSecret,
  path: VaultPath,
  hasElsewhere: (other: VaultPath, key: KeyName) => boolean = () => false,
): readonly KeyName[] {
  const places = findMissingInputs(secret, (other, key) => other !== path && hasElsewhere(other, key));
  return places.flat().flatMap((each) => (each.path === path ? each.key : []));
}

/**
 * Returns the missing keys of the first path that lacks any, or else those of the template. The list is empty if an
 * extracted path doesn't exist, and nothing names its keys. `keysAt` returns undefined for a path that doesn't exist.
 */
export function listMissingKeys(
  secret: SyncedSecret,
  keysAt: (path: VaultPath) => readonly KeyName[] | undefined,
): readonly KeyName[] | undefined {
  const has = (path: VaultPath, key: KeyName): boolean => includesKey(keysAt(path) ?? [], key);
  const named = pathsOf(secret).map((path) =>
    secret.reads.flatMap(({ path: read, property }) =>
      read === path && property !== undefined && !has(path, property) ? property : [],
    ),
  );
  const extracted = secret.reads.filter(({ how }) => how === 'extract').map(({ path }) => path);
  const inputs = findMissingInputs(secret, has).flatMap(([first]) => first?.key ?? []);
  const missing = [...named, inputs].find(({ length }) => length > 0);
  if (missing !== undefined) return [...new Set(missing)];
  return extracted.some((path) => keysAt(path) === undefined) ? [] : undefined;
}

/** Whether one of the keys is this one, contains it, or is nested in it. */
export function includesKey(keys: readonly string[], key: KeyName): boolean {
  return keys.some((each) => `${key}.`.startsWith(`${each}.`) || each.startsWith(`${key}.`));
}

/** Like `listMissingKeys`, but asks Vault, and is also empty if a failing template hides its keys. Vault errors propagate. */
export async function findMissingKeys(
  secret: SyncedSecret,
  vault: Pick<Vault, 'keys'>,
  call: Call,
): Promise<readonly KeyName[] | undefined> {
  const existing = new Map<VaultPath, readonly KeyName[] | undefined>();
  for (const path of pathsOf(secret))
    existing.set(path, await vault.keys(path, call).catch(fallBackOn(['vault-missing'], undefined)));
  return listMissingKeys(secret, (path) => existing.get(path)) ?? (secret.hasUnknownInputs && []);
}

export function describeSimilarKey(key: string, existing: string): string {
  // The name comes from Vault, so it is quoted.
  if (!KeyName.safeParse(existing).success)
    return `Vault has ${quote(existing)}, but no ${listKeys([key])}. If that is a typo, rename the key in Vault instead of providing a value.`;
  return `Vault has ${listKeys([existing])}, but no ${listKeys([key])}. If that is a typo, correct it in Git instead of providing a value.`;
}

/** With `deletionPolicy: Delete`, External Secrets reports a missing value as a successful sync. */
export function isFailingSecret({ ready }: SyncedSecret): boolean {
  return ready.status === 'False' || ready.reason === 'SecretDeleted';
}

export function hasNeverSynced({ syncedResourceVersion, refreshTime }: SyncedSecret): boolean {
  return !syncedResourceVersion && refreshTime === undefined;
}

export function mayLackValues(secret: SyncedSecret): boolean {
  return isFailingSecret(secret) || secret.skipsMissing === true;
}
