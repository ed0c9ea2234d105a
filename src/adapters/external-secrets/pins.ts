/**
 * Decides whether an ExternalSecret that pins a Vault version (`remoteRef.version`) keeps the bot from verifying that
 * a write reached its Secret.
 */

import { keysOverlap } from '../../core/names/names.ts';
import type { SecretRead, SyncedSecret, VaultWrite } from '../../core/ports/secret-sync.ts';
import type { SyncDoubt } from '../../core/reasons/external-secrets.ts';

/**
 * Returns the reasons why a successful sync doesn't prove that this write reached the Secret. A pinned version is not
 * such a reason if it pins a path or key that the write doesn't change.
 */
export function unverifiableFor(
  { reads, unverifiable }: SyncedSecret,
  write: VaultWrite | undefined,
): readonly SyncDoubt[] {
  if (write === undefined) return unverifiable;
  const relevant = reads.filter((read) => readsWrite(read, write));
  return unverifiable.filter(
    (doubt) =>
      doubt.code !== 'path-pinned' ||
      relevant.some(({ path, version }) => path === doubt.path && version === doubt.version),
  );
}

/**
 * Whether a pinned entry reads a key that the write changes. Returns false for version 0, which Vault takes to mean
 * the current version, so that the entry isn't really pinned.
 */
function readsWrite({ path, property, version }: SecretRead, write: VaultWrite): boolean {
  if (path !== write.path || version === '0') return false;
  return property === undefined || (write.keys?.some((key) => keysOverlap(key, property)) ?? true);
}
