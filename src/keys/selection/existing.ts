/** Lists the keys of a KV path that may not exist yet. */

import type { Call } from '../../core/async/call.ts';
import { fallBackOn } from '../../core/errors.ts';
import { type KeyName, VaultPath } from '../../core/names/names.ts';
import type { KeyTree, Vault } from '../../core/ports/vault.ts';
import { readKeyTree } from './nested.ts';

/** The top-level keys of a path's newest version. Empty if the path doesn't exist or that version was deleted. */
export async function existingKeyNames(
  vault: Pick<Vault, 'keys'>,
  path: VaultPath,
  call: Call,
): Promise<readonly KeyName[]> {
  return vault.keys(path, call).catch(fallBackOn(['vault-missing', 'vault-deleted'], []));
}

/** Like `existingKeyNames`, including the keys inside objects. */
export async function existingKeys(
  vault: Pick<Vault, 'versionKeys'>,
  path: VaultPath,
  call: Call,
): Promise<KeyTree> {
  return readKeyTree(vault, path, call).catch(
    fallBackOn<KeyTree>(['vault-missing', 'vault-deleted'], new Map()),
  );
}
