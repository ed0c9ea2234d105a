/** Lists the key names of Vault paths for `init`, with the user's own token. */

import { z } from 'zod';
import type { Call } from '../../../core/async/call.ts';
import { attempt } from '../../../core/async/interruption.ts';
import { KeyName } from '../../../core/names/names.ts';
import type { ListKeys } from '../../../core/ports/topology.ts';
import type { VaultSettings } from '../vault/settings.ts';

const Subkeys = z.object({ subkeys: z.record(z.string(), z.unknown()) });

/** The `subkeys` endpoint returns no values. If Vault is down, the remaining paths aren't asked for. */
export function keyLister(vault: Pick<VaultSettings, 'read'>, call: Call): ListKeys {
  let isDown = false;
  return async (mount, path) => {
    if (isDown) return undefined;
    return attempt(call, async () => {
      const found = Subkeys.safeParse(await vault.read(`${mount}/subkeys/${path}`, call)).data;
      return found && Object.keys(found.subkeys).flatMap((key) => KeyName.safeParse(key).data ?? []);
    }).recover((error) => {
      isDown ||= error.code !== 'vault-denied';
      return undefined;
    });
  };
}
