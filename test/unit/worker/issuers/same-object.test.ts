import { expect, test } from 'vitest';
import { isSameExcept } from '../../../../src/worker/issuers/same-object.ts';

const before = { secret: 'a', secrets: 1, uris: ['x', 'y'], attributes: { 'secret.time': 1, pkce: true } };

test.each([
  [{ secret: 'b', uris: ['y', 'x'], attributes: { pkce: true, 'secret.time': 2 } }, true],
  [{ secrets: 2 }, false],
  [{ uris: ['x'] }, false],
  [{ attributes: {} }, false],
  [{ added: null }, false],
])('after %j, the object is the same: %s', (change, isSame) => {
  expect(isSameExcept(before, { ...before, ...change }, ['secret', 'attributes.secret'])).toBe(isSame);
});
