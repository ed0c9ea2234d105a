/** Recognises the admin passwords that an app may ignore after its first start. */

import type { VaultPath } from '../../core/names/names.ts';
import type { SecretMetadata } from '../../core/ports/vault.ts';
import type { Ports } from '../../engine/operation.ts';
import { isFullyConfirmed, readLocations } from '../../keys/metadata/locations.ts';
import { findUnverifiedWrites } from '../../keys/metadata/unverified-writes.ts';
import { managedKeysAt } from '../../keys/selection/issuer-entries.ts';
import { loginChecksAt } from '../../keys/selection/login-checks.ts';
import { findFirstStartKeys } from '../../keys/selection/names-in-use.ts';
import { unconfirmedKeys } from '../../keys/state/assess.ts';
import { keyStatesOf, setupOf } from '../../keys/state/read.ts';
import { type OtherHolder, unverifiableHolder } from '../delivery/state.ts';
import type { ReplacedKeys } from './hashes.ts';

type Context = Pick<Ports, 'secretSync' | 'workloads' | 'worker'>;

/**
 * Lists the apps that may have kept their old password although their pods run. `keys` have been replaced. A person who
 * enters a key that is known to be stored elsewhere has changed it there, and one who has confirmed a key knows
 * that the app resets it.
 */
export function findFirstStartHolders(
  context: Context,
  { target, path, keys, metadata }: ReplacedKeys,
): readonly OtherHolder[] {
  const covered = [...loginChecksAt(context, path).map(({ key }) => key), ...managedKeysAt(context, path)];
  const locations = readLocations(metadata, keys);
  const open = keys.filter(
    (key) =>
      !covered.includes(key) &&
      !isFullyConfirmed(metadata, key) &&
      !['shared', 'external'].includes(locations.get(key) ?? ''),
  );
  return findFirstStartKeys(context, path, open).map(({ app, type, key }) =>
    unverifiableHolder({
      kind: '',
      name: app,
      reason: {
        code: 'first-start-password',
        app,
        type,
        target,
        path,
        key,
      },
    }),
  );
}

/** Running pods don't verify such a password later either. */
export function findUnverifiedFirstStart(
  context: Context,
  target: string,
  { path, metadata }: { readonly path: VaultPath; readonly metadata: SecretMetadata },
): readonly OtherHolder[] {
  const states = keyStatesOf(setupOf(context, path), metadata);
  // A key may have no evidence, except that its write is unverified.
  const written = findUnverifiedWrites(metadata)?.keys.filter(
    (key) => !states.some((each) => each.key === key && each.isFollowed),
  );
  const keys = [...unconfirmedKeys(states), ...(written ?? [])];
  return keys.length === 0 ? [] : findFirstStartHolders(context, { target, path, keys, metadata });
}
