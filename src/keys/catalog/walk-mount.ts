/** Lists the paths of a KV mount, within limits on requests, depth and size. */

import type { Call } from '../../core/async/call.ts';
import { isKnownError } from '../../core/errors.ts';
import { VaultPath } from '../../core/names/names.ts';
import type { Vault } from '../../core/ports/vault.ts';

export const walkLimits = { folders: 500, depth: 10, names: 20_000 } as const;

export type WalkGap = 'list-denied' | 'too-large';

/** Half of the connections to Vault, so that other requests needn't queue. */
const maxConcurrentLists = 4;

/** Lists a few folders ahead of the caller, and yields in the folders' order. Throws Vault's errors, other than a denial. */
export async function* walkMount(
  { vault, call }: { readonly vault: Pick<Vault, 'list'>; readonly call: Call },
  onGap: (gap: WalkGap) => void,
): AsyncGenerator<VaultPath> {
  const folders: (VaultPath | '')[] = [''];
  let room: number = walkLimits.names;
  const skipDenied = (error: unknown): readonly string[] => {
    if (!isKnownError(error, 'vault-denied')) throw error;
    onGap('list-denied');
    return [];
  };
  const hasRoomFor = (folder: VaultPath): boolean =>
    folders.length < walkLimits.folders && folder.split('/').length < walkLimits.depth;
  const listings: Promise<readonly string[]>[] = [];
  const namesAt = async (index: number): Promise<readonly string[]> => {
    for (const next of folders.slice(listings.length, index + maxConcurrentLists)) {
      const listing = vault.list(next, call);
      // The caller may stop before this folder's turn. Otherwise, the error is thrown then.
      listing.catch(() => undefined);
      listings.push(listing);
    }
    return (await listings[index]?.catch(skipDenied)) ?? [];
  };
  // The list grows during the loop.
  for (const [index, folder] of folders.entries())
    for (const name of await namesAt(index)) {
      room -= 1;
      if (room < 0) return onGap('too-large');
      const path = VaultPath.safeParse(`${folder}/${name}`.replace(/^\/|\/$/g, '')).data;
      if (path && !name.endsWith('/')) yield path;
      else if (path && hasRoomFor(path)) folders.push(path);
      else onGap('too-large');
    }
}
