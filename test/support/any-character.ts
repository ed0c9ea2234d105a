/** A fast-check arbitrary for Unicode characters. */

import * as fc from 'fast-check';

const surrogates = { first: 0xd800, count: 0x800 };

/**
 * Any Unicode character, for `fc.string({ unit })`. The built-in `unit: 'binary'` first puts all million characters
 * into a map, which takes longer than most tests.
 */
export const anyCharacter: fc.Arbitrary<string> = fc.nat({ max: 0x10ffff - surrogates.count }).map(
  (index) => String.fromCodePoint(index < surrogates.first ? index : index + surrogates.count),
  (character) => {
    const codePoint = typeof character === 'string' ? (character.codePointAt(0) ?? 0) : 0;
    if (character !== String.fromCodePoint(codePoint) || !character.isWellFormed())
      throw new Error('this is not one character');
    return codePoint < surrogates.first ? codePoint : codePoint - surrogates.count;
  },
);
