import { expect, test } from 'vitest';
import { completeEntries } from '../../../../../src/features/init/worker/questions.ts';

test.each([
  ['a tick accepts a guessed user', 'user', ['ticked'], 'http://guessed'],
  ['an edit asks for it', 'user', ['ticked', 'edited'], 'http://typed'],
  ['no tick leaves it open', 'user', [], undefined],
  ['a guessed address is always asked for', 'url', ['ticked'], 'http://typed'],
])('%s', async (_, field, marks, expected) => {
  const check = { type: 'gitea', confirm: [], missing: [{ id: field, field, suggestion: 'http://guessed' }] };
  const [ticked, edited] = ['ticked', 'edited'].map((each) => new Set(marks.includes(each) ? [check] : []));
  const prompt = { ask: async () => 'http://typed' };
  const { completed } = await completeEntries(prompt, [{ check, warnings: [] }], { ticked, edited });
  expect(completed[0].check[field]).toBe(expected);
});

test.each([
  ['an address that was asked for is confirmed', 'url', 'http://guessed', false, 'which provider'],
  ['a tick confirms a privileged guess', 'user', 'root', false, undefined],
  ['another privileged user than the guess is confirmed', 'user', 'root', true, 'privileged user'],
])('%s', async (_, field, suggestion, isEdited, reason) => {
  const check = { type: 'oidc', confirm: ['guessed-server'], missing: [{ id: field, field, suggestion }] };
  const hints = [];
  const prompt = {
    ask: async () => (isEdited ? 'admin' : suggestion),
    async confirm({ hint }) {
      hints.push(hint);
      return false;
    },
  };
  const ticks = { ticked: new Set([check]), edited: new Set(isEdited ? [check] : []) };
  const { declined } = await completeEntries(prompt, [{ check, warnings: [] }], ticks);
  expect(hints).toEqual(reason ? [expect.stringContaining(reason)] : []);
  expect(declined.size).toBe(hints.length);
});
