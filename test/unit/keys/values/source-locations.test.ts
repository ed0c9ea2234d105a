import { expect, test } from 'vitest';
import { KeyName } from '../../../../src/core/names/names.ts';
import { answerForNewKey } from '../../../../src/keys/answer/read.ts';
import { withPatch } from '../../../../src/keys/metadata/lists.ts';
import { readLocations } from '../../../../src/keys/metadata/locations.ts';
import { valueSources, valueSourcesPatch, withLocations } from '../../../../src/keys/values/sources.ts';

test('a generated value is vault-only, unless its name or its stored location says otherwise', () => {
  const keys = KeyName.array().parse(['api-key', 'webhook-secret', 'password', 'marked', 'entered']);
  const sources = withLocations(
    valueSources(
      keys.slice(0, -1).map((key) => answerForNewKey('apps/web', key)),
      { kind: 'hex', typed: keys.slice(-1) },
    ),
    {},
  );
  const custom = { 'chatelaine-locations': 'marked=external' };
  const stored = readLocations({ custom: withPatch(custom, valueSourcesPatch({ custom }, sources)) }, keys);
  expect(keys.map((key) => stored.get(key))).toEqual([
    'vault-only',
    undefined,
    undefined,
    'external',
    undefined,
  ]);
});

test('a location is refused if no value is generated', () => {
  expect(() =>
    withLocations([{ by: 'person', name: KeyName.parse('token') }], { location: 'shared' }),
  ).toThrow('only applies to generated values');
});
