import { expect, test } from 'vitest';
import { completeEntries } from '../../../src/init/worker/questions.ts';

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
