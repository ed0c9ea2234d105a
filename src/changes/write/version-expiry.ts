/** Tells users that Vault's `delete_version_after` setting will delete the newest version of a secret. */

import type { Text } from '../../core/cards/card.ts';
import type { SecretMetadata } from '../../core/ports/vault.ts';
import { describeDuration } from '../../core/time.ts';

/** Returns no lines if the newest version doesn't expire. `where` includes the mount. */
export function expiryLines(where: string, { versions }: SecretMetadata, now: number): readonly Text[] {
  const newest = versions.at(-1);
  if (newest?.expiresAt === undefined) return [];
  const { version, expiresAt } = newest;
  const when =
    expiresAt === 'unknown' ? 'at an unknown time' : `in ${describeDuration(Math.max(0, expiresAt - now))}`;
  return [
    [
      `Vault will delete v${version} of ${where} ${when} because `,
      { code: 'delete_version_after' },
      ' is set on the path or the mount. After that, the secret can’t be synced or rotated. ' +
        'Rotate it before then. New versions will also expire unless you remove that setting.',
    ],
  ];
}
