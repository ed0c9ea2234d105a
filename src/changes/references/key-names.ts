/** Supplies the key names with which references are compared, from Vault or from the catalog. */

import type { Call } from '../../core/async/call.ts';
import type { VaultPath } from '../../core/names/names.ts';
import type { KeysAt, SyncedSecret } from '../../core/ports/secret-sync.ts';
import type { Vault } from '../../core/ports/vault.ts';
import { pathsOf } from '../../engine/permissions/visible-secrets.ts';
import type { Catalog } from '../../keys/catalog/catalog.ts';
import { existingKeys } from '../../keys/selection/existing.ts';

/** Throws Vault's errors. */
export async function readKeyNames(
  vault: Pick<Vault, 'versionKeys'>,
  readers: readonly SyncedSecret[],
  call: Call,
): Promise<KeysAt> {
  const names = new Map<VaultPath, readonly string[]>();
  for (const path of new Set(readers.flatMap(pathsOf)))
    names.set(path, [...(await existingKeys(vault, path, call)).keys()]);
  return unlessRetained((path) => names.get(path), readers);
}

/** The catalog doesn't tell `tls.crt` from a key that is nested in `tls`, so this lists both. */
export function keyNamesIn({ paths, unread }: Catalog, readers: readonly SyncedSecret[]): KeysAt {
  let byPath: ReadonlyMap<string, Catalog['paths'][number]> | undefined;
  return unlessRetained((path) => {
    byPath ??= new Map(paths.map((each) => [each.path, each]));
    const { keys = [], keysProblem, unsupportedKeys } = byPath.get(path)?.facts ?? {};
    if (unread.has(path) || (keysProblem ?? unsupportedKeys) !== undefined) return undefined;
    return keys.flatMap(({ key }) => key.split('.').map((_, at, parts) => parts.slice(0, at + 1).join('.')));
  }, readers);
}

/** A Secret keeps its keys when their path is deleted, unless its ExternalSecret skips a missing path. */
function unlessRetained(keysAt: KeysAt, readers: readonly SyncedSecret[]): KeysAt {
  const skipped = new Set(readers.filter(({ skipsMissing }) => skipsMissing).flatMap(pathsOf));
  return (path) => {
    const names = keysAt(path);
    return names?.length === 0 && !skipped.has(path) ? undefined : names;
  };
}
