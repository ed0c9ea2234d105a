import { expect, test } from 'vitest';
import { describeLockOut } from '../../../../../src/changes/delivery/cards/lock-out.ts';
import { ConsumerProgress, DatabaseUserProgress } from '../../../../../src/changes/delivery/state.ts';

function delivery(database: string | undefined, rollout: string) {
  const name = { namespace: 'home', name: 'paperless' };
  const user = {
    ...name,
    kind: 'Cluster',
    user: 'app',
    operator: 'CloudNativePG',
    server: 'PostgreSQL',
    reader: '',
  };
  const app = {
    ...name,
    kind: 'Deployment',
    uses: ['env'],
    readers: [],
    by: 'bot',
    reason: { code: 'rolled-out', replicas: 1 },
  };
  return {
    readers: [],
    databaseUsers: database === undefined ? [] : [DatabaseUserProgress.parse({ ...user, state: database })],
    consumers: [ConsumerProgress.parse({ ...app, state: rollout })],
    syncMs: 0,
    rolloutMs: 0,
  };
}

test.each([
  [
    'set',
    'late',
    'The old password no longer works in PostgreSQL. Deployment home/paperless may now be locked out',
  ],
  ['waiting', 'waiting', 'Deployment home/paperless can log in until PostgreSQL gets the new password'],
])('database %s and rollout %s: reports which apps can log in', (database, rollout, text) => {
  expect(describeLockOut(delivery(database, rollout))).toContain(text);
});

test('warns after Vault changed the password itself', () => {
  expect(describeLockOut(delivery(undefined, 'late'), true)).toContain('may now be locked out');
});

test('adds nothing without a database, or once the app has restarted', () => {
  expect(describeLockOut(delivery(undefined, 'late'))).toBeUndefined();
  expect(describeLockOut(delivery('set', 'ready'))).toBeUndefined();
});
