import { expect, test } from 'vitest';
import { pairFiles } from '../../../../src/changes/entry/key-files.ts';

const pair = (keys: string[], words: string[]) =>
  pairFiles({ exists: (file) => file === 'a=real' }, keys, words);

test.each([
  [['a'], ['file'], ['a'], ['file']],
  [[], ['file'], [], ['file']],
  [['a'], ['a=real'], ['a'], ['a=real']],
  [['a'], ['./a=b'], ['a'], ['./a=b']],
  [['a'], ['a=file'], ['a'], ['file']],
  [[], ['a=x=1', 'b=-'], ['a', 'b'], ['x=1', '-']],
  [
    ['b', 'a'],
    ['a=real', 'b=two'],
    ['b', 'a'],
    ['two', 'real'],
  ],
])('pairs the keys %j with %j', (typed, words, keys, files) => {
  expect(pair(typed, words)).toEqual({ keys, files });
});

test.each([
  [['a'], ['b=file']],
  [['a', 'b'], ['a=file']],
  [['a'], ['a=one', 'b=two']],
  [[], ['a=one', 'a=two']],
  [
    ['a', 'b'],
    ['one', 'two'],
  ],
  [[], ['a=-', 'b=-']],
])('refuses the keys %j with %j', (typed, words) => {
  expect(() => pair(typed, words)).toThrow(expect.objectContaining({ code: 'bad-argument' }));
});
