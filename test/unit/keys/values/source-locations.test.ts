import { expect, test } from 'vitest';
import { KeyName } from '../../../../src/core/names/names.ts';
import { answerForNewKey } from '../../../../src/keys/answer/read.ts';
import { withPatch } from '../../../../src/keys/metadata/lists.ts';
import { readLocations } from '../../../../src/keys/metadata/locations.ts';
import { valueSources, valueSourcesPatch, withLocations } from '../../../../src/keys/values/sources.ts';

const keys = KeyName.array().parse(['api-key', 'marked', 'entered']);

const planned = valueSources(
  keys.slice(0, -1).map((key) => answerForNewKey('apps/web', key)),
  { kind: 'hex', typed: keys.slice(-1) },
);

function recorded(sources) {
  const custom = { 'chatelaine-locations': 'marked=external' };
  const stored = readLocations({ custom: withPatch(custom, valueSourcesPatch({ custom }, sources)) }, keys);
  return keys.map((key) => stored.get(key));
}

test.each([undefined, 'vault-only', 'shared'])(
  'a generated value gets the requested location %s, unless a stricter one is stored',
  (location) => {
    expect(recorded(withLocations(planned, { location }))).toEqual([location, 'external', undefined]);
  },
);

test('a request stores no guess, which an earlier release would record', () => {
  expect(withLocations(planned, {})).toEqual(planned);
});

test.each([
  ['vault-only', undefined],
  ['shared', 'shared'],
])('the location %s in a pull request of an earlier release is recorded as %s', (location, expected) => {
  expect(recorded([{ ...planned[0], location }])[0]).toBe(expected);
});

test('a location is refused if no value is generated', () => {
  expect(() =>
    withLocations([{ by: 'person', name: KeyName.parse('token') }], { location: 'shared' }),
  ).toThrow('only applies to generated values');
});
