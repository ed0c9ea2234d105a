/** Finds the keys whose names suggest that they contain the old value of another key of their path. */

import type { KeyName, VaultPath } from '../../core/names/names.ts';
import { hasOnePassword, type IssuerEntry } from '../../core/ports/issuers.ts';
import { passwordKeys } from '../../keys/answer/password-usage.ts';
import type { Dated } from '../../keys/metadata/dates.ts';
import type { StoredEntries } from '../../keys/metadata/lists.ts';
import { existingKeys } from '../../keys/selection/existing.ts';
import { issuerEntriesAt } from '../../keys/selection/issuer-entries.ts';
import { findLeaves } from '../../keys/selection/nested.ts';
import { findLatestReplacements, lastWriteOf } from '../../keys/state/last-writes.ts';
import { findLeaksInPods, findLeaksInUse } from '../../keys/state/leaks-in-use.ts';
import { setupOf } from '../../keys/state/read.ts';
import { copyKeyOf, uniqueHolders } from '../delivery/other-holders.ts';
import type { PlanContext } from '../delivery/plan/context.ts';
import { type DatabaseUsage, findAnyDatabaseUsage } from '../delivery/plan/database-usage.ts';
import type { OtherHolder } from '../delivery/state.ts';
import { findPossibleCopies, isConnectionStringFor } from '../issuers/dependents.ts';

type Context = Omit<PlanContext, 'secrets' | 'settings'>;

interface Change {
  readonly target: string;
  readonly path: VaultPath;
  readonly metadata: StoredEntries;
  readonly keys: readonly KeyName[];
  /** The keys that still have the value from before the change. */
  readonly unchanged: readonly KeyName[];
  readonly databases: Omit<DatabaseUsage, 'trusted'>;
  readonly issuers: readonly IssuerEntry[];
}

/** Unless the change is known to end the old credential, at an issuer or in a database, only connection strings count. */
export function findCopiesAfterChange(
  context: Pick<Context, 'secretSync'>,
  { keys, unchanged, databases, issuers, ...place }: Change,
): readonly OtherHolder[] {
  const isPassword =
    issuers.some(hasOnePassword) || keys.some((key) => passwordKeys(databases).includes(key));
  if (isPassword || issuers.length > 0)
    return findPossibleCopies(context, { ...place, isPassword, unchanged });
  const strings = unchanged.filter((key) => keys.some((changed) => isConnectionStringFor(key, changed)));
  return findPossibleCopies(context, { ...place, isPassword: true, unchanged: strings });
}

export interface StoredPath extends Pick<Change, 'target' | 'path'> {
  readonly metadata: Dated;
  /** The keys of the current version. They are read from Vault if they are needed and absent. */
  readonly existing?: readonly KeyName[];
}

/** Finds the possible copies that the bot hasn't written since `keys` were replaced in `version`. */
export async function findCopiesSince(
  context: Context,
  { existing, ...place }: StoredPath,
  { keys, version }: { readonly keys: readonly KeyName[]; readonly version: number },
): Promise<readonly OtherHolder[]> {
  const { path, metadata } = place;
  const unchanged = (existing ?? (await readKeys(context, path))).filter(
    (key) => !keys.includes(key) && lastWriteOf(metadata, key) < version,
  );
  // Most paths have no such name, and so need no search for databases.
  const isSuspect = (isPassword: boolean): boolean =>
    findPossibleCopies(context, { ...place, isPassword, unchanged }).length > 0;
  if (!isSuspect(true) && !isSuspect(false)) return [];
  const readers = context.secretSync.readersOf(path);
  const databases = await findAnyDatabaseUsage(context, { readers, path, keys }, context.call);
  const issuers = issuerEntriesAt(context, path, keys);
  return findCopiesAfterChange(context, { ...place, keys, unchanged, databases, issuers });
}

/**
 * Finds the possible copies of every value that the bot has replaced. Only that of a leaked value prevents success. The
 * others are stored as `unaffected`, so that the delivery is recorded.
 */
export async function findLastingCopies(
  context: Context,
  stored: StoredPath,
): Promise<readonly OtherHolder[]> {
  const { path, metadata } = stored;
  const replacements = findLatestReplacements(metadata);
  const leaks = findLeaksInPods(setupOf(context, path), metadata);
  if (replacements.length + leaks.length === 0) return [];
  const known = { ...stored, existing: stored.existing ?? (await readKeys(context, path)) };
  const [ofLeaks, ofOthers] = await Promise.all([
    Promise.all(
      leaks.map(({ key, replacedIn }) =>
        findCopiesSince(context, known, { keys: [key], version: replacedIn }),
      ),
    ),
    Promise.all(replacements.map((each) => findCopiesSince(context, known, each))),
  ]);
  return uniqueHolders([
    ...ofLeaks.flat(),
    ...ofOthers.flat().map((each): OtherHolder => ({ ...each, state: 'unaffected' })),
  ]);
}

/** Finds the keys among `existing` whose current values may contain a leaked value that is still in use. */
export async function findLeakedCopies(
  context: Context,
  stored: Required<StoredPath>,
): Promise<readonly KeyName[]> {
  const found = await Promise.all(
    findLeaksInUse(setupOf(context, stored.path), stored.metadata).map(({ key, replacedIn }) =>
      findCopiesSince(context, stored, { keys: [key], version: replacedIn ?? Number.POSITIVE_INFINITY }),
    ),
  );
  return stored.existing.filter((key) => found.flat().some((each) => copyKeyOf(each) === key));
}

async function readKeys({ vault, call }: Context, path: VaultPath): Promise<readonly KeyName[]> {
  return findLeaves(await existingKeys(vault, path, call)).names;
}
