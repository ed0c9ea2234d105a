/** Lists the paths of a KV mount, within limits on requests, depth and size. */

import type { Call } from '../../core/async/call.ts';
import { isKnownError } from '../../core/errors.ts';
import { VaultPath } from '../../core/names/names.ts';
import type { Vault } from '../../core/ports/vault.ts';

export const walkLimits = { folders: 500, depth: 10, names: 20_000 } as const;

export type WalkGap = 'list-denied' | 'too-large';

/** Only lists a folder when the caller asks for more paths. Throws Vault's errors, other than a denial. */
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
  // The list grows during the loop.
  for (const folder of folders)
    for (const name of await vault.list(folder, call).catch(skipDenied)) {
      room -= 1;
      if (room < 0) return onGap('too-large');
      const path = VaultPath.safeParse(`${folder}/${name}`.replace(/^\/|\/$/g, '')).data;
      if (path && !name.endsWith('/')) yield path;
      else if (path && hasRoomFor(path)) folders.push(path);
      else onGap('too-large');
    }
}
