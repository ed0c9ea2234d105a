import { expect, test } from 'vitest';
import { fixAtServer } from '../../../../../src/changes/delivery/cards/login-advice.ts';

const loginChecks = [
  {
    path: 'apps/web',
    key: 'password',
    server: 'web:80',
    version: 2,
    control: 1,
    state: 'done',
    answer: 'accepted',
    old: 'accepted',
  },
];

test.each([
  ['everything has the new one', {}, true],
  ['an ExternalSecret hasn’t synced', { readers: [{ state: 'failed' }] }, false],
  ['a workload hasn’t restarted', { consumers: [{ by: 'bot', state: 'failed' }] }, false],
  ['a copy of the Secret has it', { others: [{ state: 'unverifiable' }] }, false],
])('only advises removing an old value that nothing needs: %s', (_case, state, isGiven) => {
  expect(fixAtServer({ loginChecks, ...state }, 'apps/web') !== undefined).toBe(isGiven);
});
