/** A test fixture for an app with a user pair. */

import { RoleName, VaultMount, VaultPath } from '../../src/core/names/names.ts';
import type { UserPairSide } from '../../src/core/ports/secret-sync.ts';
import { externalSecret, workload } from './fake-cluster.ts';
import type { Harness } from './harness.ts';

export const path = VaultPath.parse('home/wallabag');

const login = (key: string): UserPairSide => ({
  key,
  role: { mount: VaultMount.parse('database'), name: RoleName.parse(`wallabag-${key}`) },
  text: `wallabag-${key}`,
});

export const logins = [login('a'), login('b')] as const;

/** The path's metadata once every app is verified to use the first login. */
export const provenFirst = {
  active: 'a',
  'chatelaine-login': 'a|before|2026-01-01T00:00:00Z|before|proven',
};

/** Adds the app `home/wallabag`, which logs in to its database as one of two users. */
export function addUsersInTurn({ vault, cluster }: Pick<Harness, 'vault' | 'cluster'>): void {
  vault.put(path, {}, provenFirst);
  const staticRoles = logins.map(({ role }) => role);
  cluster.add(externalSecret(path, [], { staticRoles, userPair: { path, logins } }));
  cluster.run(workload(path));
}
