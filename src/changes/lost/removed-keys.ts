/** Finds the encryption keys that someone else's write has removed from a path, which no sync of the whole path notices. */

import type { Call } from '../../core/async/call.ts';
import type { KeyName, VaultPath } from '../../core/names/names.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import type { Vault } from '../../core/ports/vault.ts';
import type { AddNote } from '../../core/request-notes.ts';
import type { Dated } from '../../keys/metadata/dates.ts';
import { isConfirmedRotatable, markedEncryptionKeys } from '../../keys/metadata/locations.ts';
import { hasOutsideWrites } from '../../keys/metadata/values/records.ts';
import { includesKey } from '../../keys/selection/missing.ts';
import { findSuspectedEncryptionKeys } from '../../keys/selection/recognise.ts';
import { dottedNames, readKeysOfVersions } from '../../keys/selection/versions.ts';
import { pathStateOf } from '../../keys/state/path.ts';
import { maxVersionsRead } from './find.ts';

export interface RemovedKey {
  readonly path: VaultPath;
  readonly key: KeyName;
  /** The newest readable version that has it, if any. */
  readonly version: number | undefined;
}

type Context = Parameters<typeof findSuspectedEncryptionKeys>[0] & {
  readonly vault: Pick<Vault, 'versionKeys'>;
  readonly call: Call;
  readonly addNote?: AddNote | undefined;
};

/**
 * Running pods may still have such a key, until a version without it has been delivered. Makes no request unless
 * someone else has written since the last delivery. Vault errors propagate.
 */
export async function findRemovedKeys(
  context: Context,
  { path, metadata }: { readonly path: VaultPath; readonly metadata: Dated },
  readers: readonly SyncedSecret[],
): Promise<readonly RemovedKey[]> {
  const { currentVersion } = metadata;
  const delivered = pathStateOf(metadata).delivered ?? 1;
  const takers = readers.filter(({ reads }) =>
    reads.some((read) => read.path === path && read.property === undefined && read.version === undefined),
  );
  if (takers.length === 0 || !hasOutsideWrites(metadata, delivered, currentVersion)) return [];
  const versions = metadata.versions.filter(
    ({ version }) => version === delivered || version > Math.max(delivered, currentVersion - maxVersionsRead),
  );
  const keysIn = await readKeysOfVersions(context, path, versions, ({ problem }) =>
    context.addNote?.('keys-unlisted', problem),
  );
  // A sync fails if the newest version is deleted, so the Secret keeps its keys.
  if (!keysIn.has(currentVersion)) return [];
  const namesIn = (version: number): readonly KeyName[] => dottedNames(keysIn.get(version));
  const marked = markedEncryptionKeys(metadata);
  // If the delivered version is gone, the pods may have any marked key.
  const earlier = new Set([...[...keysIn.keys()].flatMap(namesIn), ...(keysIn.has(delivered) ? [] : marked)]);
  const removed = [...earlier]
    .filter((key) => !includesKey(namesIn(currentVersion), key))
    .filter((key) => takers.some(({ template }) => !template || includesKey(template.takes, key)));
  const suspected = findSuspectedEncryptionKeys(context, path, removed);
  return removed
    .filter(
      (key) => includesKey(marked, key) || (suspected.includes(key) && !isConfirmedRotatable(metadata, key)),
    )
    .map((key) => ({
      path,
      key,
      version: [...keysIn.keys()].findLast((each) => namesIn(each).includes(key)),
    }));
}
