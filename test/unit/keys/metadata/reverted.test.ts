import { expect, test } from 'vitest';
import { revertedPatch, wasReverted } from '../../../../src/keys/metadata/reverted.ts';
import { createRecipe } from '../../../../src/keys/values/generate.ts';

const generated = { by: 'recipe', name: 'session-secret', recipe: createRecipe({}) };
const request = (source: object) => ({ target: 'media/app', version: 1, sources: [source] });
const located = (location: string, more = {}) => ({ ...generated, location, ...more });

test.for([
  ['the same request', generated, generated, true],
  ['a guessed location', located('vault-only'), generated, true],
  ['a given location', located('shared'), located('shared', { isLocationGiven: true }), true],
  ['another location', located('shared'), generated, false],
  ['another key', generated, { ...generated, name: 'other' }, false],
])('a stored mark with %s', ([, stored, asked, matches]) => {
  expect(wasReverted({ custom: revertedPatch(request(stored)) }, request(asked))).toBe(matches);
});
