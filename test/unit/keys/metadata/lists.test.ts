import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { KeyName } from '../../../../src/core/names/names.ts';
import { entriesPatch, readEntries } from '../../../../src/keys/metadata/lists.ts';
import { expectKept, merge } from './merge-metadata.ts';

const key = fc.stringMatching(/^[A-Za-z0-9_][A-Za-z0-9._-]{0,40}$/).map((text) => KeyName.parse(text));
const entries = fc
  .array(fc.tuple(key, fc.stringMatching(/^[a-z0-9=:|é-]{1,60}$/)), { maxLength: 40 })
  .map((pairs) => new Map<string, string>(pairs));

describe('lists in custom_metadata', () => {
  test('survive a KV v2 merge round trip, leave other entries alone, and respect the length limit', async () => {
    await fc.assert(
      fc.property(entries, entries, (first, second) => {
        const others = { owner: 'media', 'list-of-others': 'x' };
        const once = merge(others, entriesPatch(others, 'list', first));
        expect(readEntries(once, 'list')).toEqual(first);
        const twice = merge(once, entriesPatch(once, 'list', second));
        expect(readEntries(twice, 'list')).toEqual(second);
        expect(twice).toMatchObject(others);
        expectKept(twice);
      }),
      { numRuns: 60 },
    );
  });

  test('a list that shrinks leaves no parts behind', () => {
    const long = new Map(
      Array.from({ length: 60 }, (_, index) => [`property-number-${index}`, 'vault-only']),
    );
    const custom = merge({}, entriesPatch({}, 'list', long));
    expect(Object.keys(custom).toSorted()).toEqual(['list', 'list-2', 'list-3', 'list-4']);
    expect(entriesPatch(custom, 'list', new Map([['a', 'b']]))).toEqual({
      list: 'a=b',
      'list-2': null,
      'list-3': null,
      'list-4': null,
    });
    expect(merge(custom, entriesPatch(custom, 'list', new Map()))).toEqual({});
  });

  test.each(['', ',', '=,=a,b', 'no equals sign', ',,a'])('hand-written %j contains no entry', (text) => {
    expect(readEntries({ list: text }, 'list').size).toBe(0);
  });

  test('items that are not entries, and parts after a missing one, survive a write', () => {
    const custom = { list: 'a=1, note', 'list-3': 'b=2' };
    const entries = new Map(readEntries(custom, 'list')).set('c', '3');
    expect(merge(custom, entriesPatch(custom, 'list', entries))).toEqual({ list: 'a=1,b=2,c=3,note' });
  });

  test('writing the same list twice produces the same patch', () => {
    const change = entriesPatch({}, 'list', new Map([['a', 'b']]));
    expect(entriesPatch(merge({}, change), 'list', new Map([['a', 'b']]))).toEqual(change);
  });
});
