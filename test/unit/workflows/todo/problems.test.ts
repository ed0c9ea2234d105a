import { expect, test } from 'vitest';
import { distinctProblems } from '../../../../src/workflows/todo/problems.ts';

test('the policy of a whole secret is left out if it asks for a key that is overdue itself', () => {
  const ofKey = { kind: 'overdue', path: 'apps/web', key: 'token' };
  const ofSecret = { kind: 'overdue', path: 'apps/web', dueKeys: ['token'] };
  const ofOther = { ...ofSecret, path: 'apps/api' };
  expect(distinctProblems([ofKey, ofSecret, ofOther])).toEqual([ofKey, ofOther]);
});
