/** Recognises the admin passwords that an app may ignore after its first start. */

import { type FirstStartApp, findFirstStartApp } from '../../core/names/first-start-passwords.ts';
import type { KeyName, VaultPath } from '../../core/names/names.ts';
import { type OtherHolder, unverifiableHolder } from '../../delivery/state.ts';
import type { Ports } from '../../engine/operation.ts';
import { managedKeysAt } from '../../issuers/steps/entries.ts';
import type { SecretMetadata } from '../../ports/vault.ts';
import { loginChecksAt } from '../login-checks/checks.ts';
import type { StoredEntries } from '../metadata/lists.ts';
import { readLocations } from '../metadata/locations.ts';
import { findUnverifiedWrites } from '../metadata/unverified-writes.ts';
import { findNamesInUse } from './names-in-use.ts';

type Context = Pick<Ports, 'secretSync' | 'workloads' | 'worker'>;

export function findFirstStartKeys(
  ports: Pick<Ports, 'secretSync' | 'workloads'>,
  path: VaultPath,
  keys: readonly KeyName[],
): readonly (FirstStartApp & { readonly key: KeyName })[] {
  return findNamesInUse(ports, path, keys).flatMap(({ key, names, workloads }) => {
    const variables = workloads
      .flatMap(({ firstStartVariables = [] }) => firstStartVariables)
      .flatMap((each) => (names.includes(each.key) ? each.name : []));
    const app = findFirstStartApp(
      [...names, ...variables],
      workloads.flatMap(({ images = [] }) => images),
    );
    return app === undefined ? [] : { ...app, key };
  });
}

/**
 * Lists the apps that may have kept their old password although their pods run. `keys` have been replaced. A person who
 * enters a key that is known to be stored elsewhere has changed it there.
 */
export function findFirstStartHolders(
  context: Context,
  {
    path,
    keys,
    metadata,
  }: { readonly path: VaultPath; readonly keys: readonly KeyName[]; readonly metadata: StoredEntries },
): readonly OtherHolder[] {
  const covered = [...loginChecksAt(context, path).map(({ key }) => key), ...managedKeysAt(context, path)];
  const locations = readLocations(metadata, keys);
  const open = keys.filter(
    (key) => !covered.includes(key) && !['shared', 'external'].includes(locations.get(key) ?? ''),
  );
  return findFirstStartKeys(context, path, open).map(({ app, type, key }) =>
    unverifiableHolder({
      kind: '',
      name: app,
      reason: { code: 'first-start-password', app, type, path, key },
    }),
  );
}

/** Running pods don't verify such a password later either. */
export function findUnverifiedFirstStart(
  context: Context,
  { path, metadata }: { readonly path: VaultPath; readonly metadata: SecretMetadata },
): readonly OtherHolder[] {
  const keys = findUnverifiedWrites(metadata)?.keys ?? [];
  return keys.length === 0 ? [] : findFirstStartHolders(context, { path, keys, metadata });
}
