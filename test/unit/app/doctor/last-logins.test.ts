import { expect, onTestFinished, test } from 'vitest';
import { checkLastLogins } from '../../../../src/app/doctor/last-logins.ts';
import { recordLoginTests } from '../../../../src/keys/state/record.ts';
import { openWithLogins } from '../../../support/fake-logins.ts';

test.each([
  [undefined, 0, 'unknown', true],
  ['unreachable', 0, 'unknown', true],
  ['refused', 3, 'warning', undefined],
  ['accepted', 1, 'ok', undefined],
  ['accepted', 3, 'unknown', true],
] as const)('a check whose last answer was %s, %d days ago, is %s', async (answer, days, state, isNotRun) => {
  const { harness, logins, worker } = openWithLogins('replaces');
  onTestFinished(() => harness.operations.close());
  const { vault } = harness;
  const call = { signal: new AbortController().signal, requestId: 'r' };
  const at = new Date().toISOString();
  for (const check of logins.checks)
    if (answer)
      await recordLoginTests({ vault, worker, call }, check.path, [{ check, version: 7, answer, at }]);
  const found = await checkLastLogins(vault, logins.checks, { call, now: Date.now() + days * 86_400_000 });
  expect(found.map((each) => [each.state, each.isNotRun])).toEqual([[state, isNotRun]]);
});
