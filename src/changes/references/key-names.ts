/** Supplies the key names with which references are compared, from Vault or from the catalog. */

import type { Call } from '../../core/async/call.ts';
import { attempt } from '../../core/async/interruption.ts';
import { mapConcurrently } from '../../core/async/map-concurrently.ts';
import { type ChatelaineError, fallBackOn } from '../../core/errors.ts';
import type { KeysAt, SyncedSecret, VaultWrite } from '../../core/ports/secret-sync.ts';
import type { Vault } from '../../core/ports/vault.ts';
import { pathsOf } from '../../engine/permissions/visible-secrets.ts';
import type { Catalog } from '../../keys/catalog/catalog.ts';
import { existingKeys } from '../../keys/selection/existing.ts';
import { mayHideEmptiedLine } from './compare.ts';

const maxConcurrentReads = 8;

interface KeyNames {
  readonly keysAt: KeysAt;
  /** Whether Vault's policy hides the keys of a path. Unlike an outage, that may never end. */
  readonly isDenied: boolean;
}

/** The keys of a path that the bot may not list are unknown. Throws Vault's other errors. */
export async function readKeyNames(
  vault: Pick<Vault, 'versionKeys'>,
  readers: readonly SyncedSecret[],
  call: Call,
): Promise<KeyNames> {
  const paths = [...new Set(readers.flatMap(pathsOf))];
  const found = await mapConcurrently(paths, maxConcurrentReads, async (path) => {
    const tree = await existingKeys(vault, path, call).catch(fallBackOn(['vault-denied'], undefined));
    return [path, tree && [...tree.keys()]] as const;
  });
  const names = new Map(found);
  return {
    keysAt: unlessRetained((path) => names.get(path) ?? undefined, readers),
    isDenied: found.some(([, keys]) => keys === undefined),
  };
}

export interface KeysAfterWrites extends KeyNames {
  /** Set if more keys may be missing than `keysAt` shows, because Vault didn't answer. */
  readonly error?: ChatelaineError | undefined;
}

/**
 * Returns the keys that the readers' paths will have after some writes. A write without `keys` leaves unknown ones. Vault
 * is only asked if that can change a comparison: `findLacking` names the readers whose workloads lack a key.
 */
export async function readKeysAfter(
  { vault, call }: { readonly vault: Pick<Vault, 'versionKeys'>; readonly call: Call },
  writes: readonly VaultWrite[],
  readers: readonly SyncedSecret[],
  findLacking: (keysAt: KeysAt) => readonly SyncedSecret[],
): Promise<KeysAfterWrites> {
  const after =
    (before: KeysAt): KeysAt =>
    (path) =>
      writes
        .filter((each) => each.path === path)
        .reduce(
          (all, { keys, tree }) => keys && (tree ? [...tree.keys(), ...keys] : all && [...all, ...keys]),
          before(path),
        );
  const asked = [...findLacking(after(() => [])), ...readers.filter(mayHideEmptiedLine)];
  return attempt(call, async () => {
    const { keysAt, isDenied } = await readKeyNames(vault, asked, call);
    // A denial doesn't matter if the other paths have every key.
    const worstCase = after((path) => keysAt(path) ?? []);
    return { keysAt: after(keysAt), isDenied: isDenied && findLacking(worstCase).length > 0 };
  }).recover((error) => ({ keysAt: after(() => undefined), isDenied: false, error }));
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
