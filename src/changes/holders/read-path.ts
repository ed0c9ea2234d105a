/** Reads what Vault knows about a path that may not exist. */

import type { Call } from '../../core/async/call.ts';
import { fallBackOn } from '../../core/errors.ts';
import type { VaultPath } from '../../core/names/names.ts';
import type { SecretMetadata, Vault } from '../../core/ports/vault.ts';

export function readMetadataIfAny(
  vault: Pick<Vault, 'metadata'>,
  path: VaultPath,
  call: Call,
): Promise<SecretMetadata | undefined> {
  return vault.metadata(path, call).catch(fallBackOn(['vault-missing'], undefined));
}
