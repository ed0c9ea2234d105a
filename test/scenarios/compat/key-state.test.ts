/** The state of a key follows from the login tests that 65e28665 has stored. */

import { expect, test } from 'vitest';
import { keyStateOf } from '../../../src/keys/state/read.ts';
import { openRelease } from './support/releases.ts';

const { logins } = JSON.parse(openRelease('65e28665').text('stored/logins-and-leaks.json'));

test.each([
  ['accepted', { isRefused: false, lastWorking: undefined }, []],
  ['refused', { isRefused: true, lastWorking: 2 }, ['login-refused']],
])('a value that was %s', (name, expected, work) => {
  const { path, versions, custom } = logins[name];
  const check = logins.checks.find((each) => each.path === path);
  const metadata = {
    custom,
    currentVersion: versions.length,
    versions: versions.map((_, index) => ({ version: index + 1, state: 'live', createdTime: '' })),
  };
  const state = keyStateOf({ loginChecks: [check] }, metadata, check.key);
  expect(state).toMatchObject(expected);
  expect(state.openWork(0).map(({ kind }) => kind)).toEqual(work);
});
