import { expect, test } from 'vitest';
import { journals } from '../../../src/engine/journal/entry.ts';
import { proposalKind } from '../../../src/workflows/proposals/proposal.ts';

const work = (change: string, properties: string[], by: string[], more = {}) => ({
  progress: { change, properties, ...more },
  sources: by.map((each) => ({ by: each })),
});
const object = { declaration: { path: 'ks.yaml' } };

test.each([
  ['a removal of a unit', 3, { ...work('remove', [], []), object }],
  ['a new unit', 1, { ...work('new', ['a'], ['recipe']), object }],
  ['kept and generated keys', 3, work('new', ['a', 'b'], ['recipe'])],
  ['a new key in a former path', 3, work('new', ['a'], ['recipe'], { reusesPath: true })],
  ['a key pair', 1, work('new', ['a', 'a.pub'], ['pair'])],
  ['only kept keys', 1, work('new', ['a'], [])],
  ['an addition with a kept key', 1, work('add', ['a', 'b'], ['recipe'])],
  ['an unfit value', 3, work('add', ['a'], [], { unfit: [{ key: 'a', cause: 'leaked' }] })],
  ['a new file for a leaked age key', 3, { ...work('new', ['a'], []), exposure: 'leaked-key' }],
  ['a change to an encrypted file', 3, { ...work('edit', ['a'], []), encrypted: { recipients: [] } }],
])('%s has format %i, in the proposal and in its journals', (_, format, state) => {
  expect([proposalKind.formats.of(state), journals.formats.of({ state })]).toEqual([format, format]);
  expect(journals.formats.of({ state, view: {} })).toBe(Math.max(format, 2));
});

test('a value whose delivery is left to a pull request has format 3', () => {
  expect(journals.formats.of({ state: { awaitedKeys: ['a'] } })).toBe(3);
});
