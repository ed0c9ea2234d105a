import { expect, test } from 'vitest';
import { vaultLockKey } from '../../../../src/changes/write/vault-lock.ts';
import { dynamicRoleRotation } from '../../../../src/workflows/rotation/kinds/dynamic-role.ts';

test('all mounts of a Vault share the lock of a role, but not that of a path', () => {
  const team = { identity: '|team', mainIdentity: '|kv' };
  expect(vaultLockKey(team, 'database/static-creds/wiki')).toBe('|kv/database/static-creds/wiki');
  expect(vaultLockKey(team, 'media/wiki')).toBe('|team/media/wiki');
});

test('a dynamic user has the same lock whether or not the target names its cluster', () => {
  const readers = [{ namespace: 'staging:home', name: 'reports' }];
  const locksOf = (target: string) => dynamicRoleRotation.locks({ target, readers } as never);
  expect(locksOf('home/reports')).toEqual(locksOf('staging:home/reports'));
});
