/** Reads and records the locations of keys for `init`, with the user's own token. */

import type { openSettings } from '../../../adapters/clients/vault/settings.ts';
import type { KeyName, VaultMount } from '../../../core/names/names.ts';
import { locationsPatch, readLocations } from '../../../keys/metadata/locations.ts';
import { updateHistory } from '../../../keys/metadata/update.ts';
import type { KeyLocations } from '../not-secret.ts';

type Settings = ReturnType<typeof openSettings>;

/** `open` returns undefined if the user is no longer logged in. */
export function keyLocations(open: () => Settings | undefined): KeyLocations {
  async function inMount(
    mount: string,
    work: (vault: ReturnType<Settings['kv']>) => Promise<readonly KeyName[]>,
  ) {
    const settings = open();
    if (settings === undefined) return [];
    try {
      return await work(settings.kv(mount as VaultMount));
    } finally {
      await settings.close();
    }
  }
  return {
    unrecorded: ({ mount, path, keys }, call) =>
      inMount(mount, async (vault) => {
        const stored = readLocations(await vault.metadata(path, call), keys);
        const existing = await vault.keys(path, call);
        return keys.filter((key) => existing.includes(key) && !stored.has(key));
      }),
    recordNotSecret: ({ mount, path, keys }, call) =>
      inMount(mount, async (vault) => {
        await updateHistory({ vault, call }, path, (metadata) => {
          // Someone may have recorded a location while the list was open.
          const stored = readLocations(metadata, keys);
          const added = keys.filter((key) => !stored.has(key)).map((key) => [key, 'not-secret'] as const);
          return added.length === 0 ? {} : locationsPatch(metadata, new Map(added));
        });
        const saved = readLocations(await vault.metadata(path, call), keys);
        return keys.filter((key) => saved.get(key) === 'not-secret');
      }),
  };
}
