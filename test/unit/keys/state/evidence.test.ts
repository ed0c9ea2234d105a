import { expect, test } from 'vitest';
import { afterLogin, afterWrite, confirmed } from '../../../../src/keys/state/evidence.ts';

/** Version 3 changed another key. */
const firstVersionOf = (version) => (version === 3 ? 2 : version);
const show = (evidence) =>
  evidence
    .map(({ version, login, isLastConfirmed }) => `v${version} ${login}${isLastConfirmed ? '!' : ''}`)
    .join(', ');
const before = (login) => [{ version: 1, login, isLastConfirmed: true }];
const login = (answer, old, more) => ({
  version: 2,
  answer,
  control: old && { version: 1, answer: old },
  ...more,
});

test.each([
  ['accepted', login('accepted', 'refused'), 'v2 accepted'],
  ['untested', login('accepted', 'refused'), 'v2 accepted'],
  ['unrecognised', login('accepted', 'refused'), 'v1 unrecognised!, v2 accepted'],
  ['untested', login('accepted', 'no-value'), 'v1 unrecognised!, v2 accepted'],
  ['untested', login('accepted', 'accepted'), 'v1 accepted!, v2 accepted'],
  ['untested', login('accepted'), 'v1 untested!, v2 accepted'],
  ['untested', login('accepted', undefined, { isConfirmed: true }), 'v1 untested, v2 accepted'],
  ['untested', login('refused', 'accepted'), 'v1 accepted!, v2 refused'],
  ['accepted', login('refused', 'refused'), 'v1 accepted!, v2 unrecognised'],
  ['accepted', login('accepts-anything', 'accepted'), 'v1 accepted!, v2 untested'],
  ['accepted', login('inconsistent', 'refused'), 'v1 accepted!'],
  ['accepted', { version: 1, answer: 'refused' }, 'v1 refused!'],
  ['refused', { version: 1, answer: 'refused' }, 'v1 refused!'],
  ['untested', login('accepted', 'unreachable'), 'v1 untested!, v2 accepted'],
])('a value that was %s, after %j', (login, observation, expected) => {
  expect(show(afterLogin(before(login), firstVersionOf, observation, false))).toBe(expected);
});

test('a vendor’s refusal counts although the token was never accepted', () => {
  expect(show(afterLogin([], firstVersionOf, login('refused'), true))).toBe('v2 refused');
});

test('only the first of several unconfirmed writes sets the last confirmed value', () => {
  expect(show(afterWrite(afterWrite([], firstVersionOf, [1]), firstVersionOf, [2]))).toBe(
    'v1 untested!, v2 untested',
  );
});

test('a write of another key carries the value’s evidence forward', () => {
  expect(show(afterWrite([{ version: 2, login: 'accepted' }], firstVersionOf, [3]))).toBe('v3 accepted!');
});

test('a write that may replace two values makes only the first one the last confirmed value', () => {
  expect(show(afterWrite([], firstVersionOf, [2, 1]))).toBe('v1 untested, v2 untested!');
});

test('a value keeps the number of its newest version', () => {
  expect(show(afterWrite([{ version: 3, login: 'accepted' }], firstVersionOf, [2]))).toBe('v3 accepted!');
});

test('a late confirmation doesn’t end the doubt about a newer write', () => {
  expect(show(confirmed(afterWrite([], firstVersionOf, [2]), 2))).toBe('v2 untested!');
});
