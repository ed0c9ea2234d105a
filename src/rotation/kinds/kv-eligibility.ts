/** Selects the keys of a KV path that a batch or a schedule may replace without asking. */

import type { KeyName, VaultPath } from '../../core/names/names.ts';
import type { DatabaseContext } from '../../delivery/plan/database-trust.ts';
import { findDatabaseUsage, isSetInDatabase, locksOut } from '../../delivery/plan/database-usage.ts';
import type { VersionContext } from '../../operations/version/plan.ts';
import type { KeyTree } from '../../ports/vault.ts';
import type { Refusal } from '../../refusals/refusal.ts';
import { isAppliedToDatabase } from '../../secrets/checks/key-checks.ts';
import { noteAmbiguousPaths } from '../../secrets/keys/ambiguous-paths.ts';
import { managedKeysAt } from '../../secrets/keys/issuer-entries.ts';
import { findStructuredKeys, isNestedKey } from '../../secrets/keys/nested.ts';
import { findProtections } from '../../secrets/keys/protected.ts';
import { checkNotParsed } from '../../secrets/keys/template-uses.ts';
import type { StoredEntries } from '../../secrets/metadata/lists.ts';
import { knownLocations, type Location, readLocations } from '../../secrets/metadata/locations.ts';
import { findKeyPair } from '../../secrets/metadata/recipes.ts';

export interface Replaceable {
  /** The keys that can be replaced with a generated or issued value, without any manual step. */
  readonly replaceable: readonly KeyName[];
  /** The keys whose database would keep the old value, even if a user declared that they are stored only in Vault. */
  readonly lockedOut: readonly KeyName[];
  /**
   * The keys that are not rotated even if the request says that they are stored only in Vault, each with the reason.
   */
  readonly protections: ReadonlyMap<KeyName, Refusal>;
}

export async function findReplaceable(
  context: DatabaseContext & Pick<VersionContext, 'workloads' | 'worker' | 'addNote'>,
  {
    target,
    path,
    metadata,
    tree,
    keys: all,
    location,
  }: {
    readonly target: string;
    readonly path: VaultPath;
    readonly metadata: StoredEntries;
    readonly tree: KeyTree;
    readonly keys: readonly KeyName[];
    /** The location to assume for keys that don't have one yet. */
    readonly location?: Location | undefined;
  },
): Promise<Replaceable> {
  const managed = managedKeysAt(context, path).filter((name) => all.includes(name));
  const keys = all.filter((name) => !managed.includes(name));
  const change = { readers: context.secretSync.readersOf(path), path, keys };
  const databases = await findDatabaseUsage(context, change, context.call);
  const locations = knownLocations(metadata, keys, location);
  const lockedOut = keys.filter((name) => locksOut(name, databases));
  const stored = readLocations(metadata, keys);
  // Objects often mix settings with secrets (`smtp.host`), so a location that is given for many keys at once doesn't
  // apply to nested keys.
  const unanswered = keys.filter(
    (name) => isNestedKey(tree, name) && !stored.has(name) && !isSetInDatabase(name, databases),
  );
  const structure = { target, path, tree, readers: change.readers };
  const parsed = keys.flatMap((name) => {
    const refusal = checkNotParsed(structure, name);
    return refusal === undefined ? [] : [[name, refusal] as const];
  });
  const protections = new Map<KeyName, Refusal>([
    ...unanswered.map((name) => [name, { code: 'nested-key-unconfirmed', target, key: name }] as const),
    ...findProtections(context, { target, path, metadata, keys, isUnattended: true }),
    ...parsed,
    ...findStructuredKeys(structure, keys, 'rotate'),
  ]);
  const replaceable = keys.filter(
    (name) =>
      findKeyPair(metadata, name) === undefined &&
      !protections.has(name) &&
      !lockedOut.includes(name) &&
      (locations.get(name) === 'vault-only' || isAppliedToDatabase(name, locations, databases)),
  );
  noteAmbiguousPaths(context, { path, keys: keys.filter((name) => !replaceable.includes(name)) });
  return { replaceable: [...managed, ...replaceable], lockedOut, protections };
}
