/** Reads what Vault knows about a path that may not exist. */

import type { Call } from '../../core/async/call.ts';
import { reuseRead } from '../../core/async/shared-reads.ts';
import { fallBackOn } from '../../core/errors.ts';
import type { VaultPath } from '../../core/names/names.ts';
import type { SecretMetadata, Vault } from '../../core/ports/vault.ts';

export function readMetadataIfAny(
  vault: Pick<Vault, 'metadata'>,
  path: VaultPath,
  call: Call,
): Promise<SecretMetadata | undefined> {
  return readMetadataOnce(vault, path, call).catch(fallBackOn(['vault-missing'], undefined));
}

/** One plan or verdict only reads it once. Throws vault-missing. */
export function readMetadataOnce(
  vault: Pick<Vault, 'metadata'>,
  path: VaultPath,
  call: Call,
): Promise<SecretMetadata> {
  return reuseRead(call, [vault, path], (own) => vault.metadata(path, own));
}
