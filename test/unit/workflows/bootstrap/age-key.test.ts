import { expect, test } from 'vitest';
import { findLeakedRecipient } from '../../../../src/workflows/bootstrap/age-key.ts';

test.each([
  [{ recipients: ['age1leaked'], hasUnknown: false }, true],
  [{ recipients: [], hasUnknown: true }, true],
  [{ recipients: [], hasUnknown: false }, false],
])('with the leaks %j, unknown recipients are unsafe: %s', (leaked, isUnsafe) => {
  expect(findLeakedRecipient(leaked, undefined) !== undefined).toBe(isUnsafe);
});
