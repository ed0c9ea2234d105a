import { expect, test } from 'vitest';
import { findChangeAt } from '../../../../../src/features/pull-requests/apply/change-in-git.ts';

test.each([
  ['add', ['token'], 'a, token', 'b, token', 'present'],
  ['add', ['token'], 'a, token', 'a, old-token', 'reverted'],
  ['add', ['token'], 'a, token', undefined, 'no-file'],
  ['new', ['token'], 'other, web', 'other', 'reverted'],
  ['new', [], 'name: VARIABLE', 'name: VARIABLE # edited', 'unknown'],
  ['remove', [], undefined, undefined, 'present'],
  ['remove', [], undefined, 'name: web', 'reverted'],
  ['remove', ['token'], 'a', 'b', 'present'],
  ['remove', ['token'], 'a', 'a, token', 'reverted'],
  ['edit', ['token'], 'token: 1', 'token: 1', 'present'],
  ['edit', ['token'], 'token: 1', 'token: 2', 'unknown'],
  ['edit', [], 'lastmodified: "2026-01-02T10:00:00Z"', 'lastmodified: "2026-01-01T10:00:00Z"', 'reverted'],
  ['edit', [], 'lastmodified: "2026-01-02T10:00:00Z"', 'lastmodified: "2026-01-03T10:00:00Z"', 'unknown'],
])('%s %j, merged as "%s" and now "%s": %s', async (change, properties, merged, now, expected) => {
  const host = { readFile: async (_: string, commit: string) => (commit === 'merge' ? merged : now) };
  const state = {
    object: { name: 'web', path: 'web.yaml' },
    progress: { change, properties },
    commit: 'merge',
  };
  expect(await findChangeAt(host as never, state as never, 'later' as never, {} as never)).toBe(expected);
});
