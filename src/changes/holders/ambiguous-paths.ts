/** Keeps a key unverified if a login check or an issuer may have been meant for it, and didn't apply. */

import { sentence } from '../../core/cards/card.ts';
import type { KeyName, VaultPath } from '../../core/names/names.ts';
import type { SecretMetadata } from '../../core/ports/vault.ts';
import { describeReasonOf } from '../../core/reasons/reason.ts';
import type { AddNote } from '../../core/request-notes.ts';
import type { Ports } from '../../engine/operation.ts';
import { findUnverifiedWrites } from '../../keys/metadata/unverified-writes.ts';
import { type OtherHolder, unverifiableHolder } from '../delivery/state.ts';

export function findAmbiguousPaths(
  { worker }: Pick<Ports, 'worker'>,
  { path, keys }: { readonly path: VaultPath; readonly keys: readonly KeyName[] },
): readonly OtherHolder[] {
  return (worker?.ambiguousPaths ?? [])
    .filter((each) => each.path === path && keys.some((key) => `${each.key}.`.startsWith(`${key}.`)))
    .map((each) =>
      unverifiableHolder({
        kind: '',
        name: `the login with ${each.key}`,
        reason: { code: 'ambiguous-path', ...each },
      }),
    );
}

/** Running pods don't verify such a key later either. */
export function findUnverifiedAmbiguousPaths(
  ports: Pick<Ports, 'worker'>,
  { path, metadata }: { readonly path: VaultPath; readonly metadata: SecretMetadata },
): readonly OtherHolder[] {
  return findAmbiguousPaths(ports, { path, keys: findUnverifiedWrites(metadata)?.keys ?? [] });
}

/** For a refusal, which the entry might have prevented. */
export function noteAmbiguousPaths(
  context: Pick<Ports, 'worker'> & { readonly addNote?: AddNote | undefined },
  change: { readonly path: VaultPath; readonly keys: readonly KeyName[] },
): void {
  for (const holder of findAmbiguousPaths(context, change))
    context.addNote?.('entry-not-applied', sentence(describeReasonOf(holder) ?? ''));
}
