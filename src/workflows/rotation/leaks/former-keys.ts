/** Finds the keys that a path's newest version doesn't show, although a Secret or a pod may have their values. */

import { isReadable } from '../../../changes/lost/find.ts';
import { findRemovedKeys } from '../../../changes/lost/removed-keys.ts';
import type { KeyName, VaultPath } from '../../../core/names/names.ts';
import type { Context } from '../../../engine/operation.ts';
import type { Dated } from '../../../keys/metadata/dates.ts';
import { keysWithLocation } from '../../../keys/metadata/locations.ts';
import { includesKey, isFailingSecret } from '../../../keys/selection/missing.ts';
import { readFormerKeys } from '../../../keys/selection/removed.ts';
import { keysNamedByReaders } from '../../../keys/selection/select.ts';
import { dottedNames } from '../../../keys/selection/versions.ts';
import { keyStateOf } from '../../../keys/state/read.ts';

/** An ExternalSecret that has never synced is waiting for a first value, so it has no leaked one. */
export function absentKeysOfReaders(
  { secretSync }: Pick<Context, 'secretSync'>,
  path: VaultPath,
  existing: readonly KeyName[],
): readonly KeyName[] {
  const synced = secretSync.readersOf(path).filter(({ refreshTime }) => refreshTime !== undefined);
  return keysNamedByReaders(synced, path, existing).filter((key) => !includesKey(existing, key));
}

/**
 * Finds those that no ExternalSecret has to name. A report of the whole path only covers those that may still work or be in use,
 * but a person who names a key knows that it matters. Vault errors propagate.
 */
export async function findFormerKeys(
  context: Context,
  path: VaultPath,
  areNamed: boolean,
): Promise<readonly KeyName[]> {
  const { vault, call, secretSync } = context;
  const metadata = await vault.metadata(path, call);
  if (!isReadable(metadata)) return guessKeys(context, path, metadata);
  const readers = secretSync.readersOf(path);
  const former = (await readFormerKeys(context, { path, metadata })).map(({ key }) => key);
  // A Secret keeps its keys while its sync fails, and `status` advises copying them back.
  if (areNamed || former.length === 0 || readers.some(isFailingSecret)) return former;
  const inUse = (await findRemovedKeys(context, { path, metadata }, readers)).map(({ key }) => key);
  // A vendor's token works until it is revoked, whether or not a pod has it.
  return former.filter((key) => inUse.includes(key) || keyStateOf({}, metadata, key).isIssued);
}

/**
 * Vault doesn't list the keys of a deleted version, so this list may be incomplete. An ExternalSecret that has never
 * synced counts too, because it gets the values once the version is restored.
 */
async function guessKeys(
  { vault, call, secretSync }: Context,
  path: VaultPath,
  metadata: Dated,
): Promise<readonly KeyName[]> {
  const earlier = metadata.versions.findLast(({ state }) => state === 'live');
  const listed = earlier ? dottedNames(await vault.versionKeys(path, earlier.version, call)) : [];
  const read =
    metadata.currentVersion > 0 ? keysNamedByReaders(secretSync.readersOf(path), path, listed) : [];
  const named = new Set([...keysWithLocation(metadata), ...read]);
  return [...listed, ...[...named].filter((key) => !includesKey(listed, key))];
}
