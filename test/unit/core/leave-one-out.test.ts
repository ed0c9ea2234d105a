import { expect, test } from 'vitest';
import { isWeak, learn } from '../../../src/core/leave-one-out.ts';

/** Each word is a group and a pattern: `a:x`. */
const examples = (text: string) =>
  text.split(' ').map((word) => ({ groups: [word.split(':')[0]], patterns: word.split(':').slice(1) }));

test('an example doesn’t predict itself', () => {
  expect(learn(examples('a:x b:y c:z')).score).toEqual({ matches: 0, total: 3 });
});

test('neighbours outvote the majority if they predict each other', () => {
  const convention = learn(examples('a:x a:x b:y b:y b:y c:y c:y'));
  expect(convention.score).toEqual({ matches: 7, total: 7 });
  expect(convention.rank(['a'])[0]).toBe('x');
  expect(convention.rank(['new'])[0]).toBe('y');
});

test('an odd neighbour is outvoted if neighbours predict worse than the majority', () => {
  expect(learn(examples('a:odd b:x b:y c:x c:z d:x e:x f:x g:x')).rank(['a'])[0]).toBe('x');
});

test('a new group is scored by predicting each group from the others', () => {
  const convention = learn(examples('a:x a:x b:y b:y'));
  expect(convention.scoreFor(['a'])).toEqual({ matches: 4, total: 4 });
  expect(convention.scoreFor(['new'])).toEqual({ matches: 0, total: 4 });
});

test.each([
  [0, 1, false],
  [1, 2, true],
  [2, 3, false],
  [3, 4, false],
  [7, 10, true],
])('whether %i of %i is weak: %s', (matches, total, expected) => {
  expect(isWeak({ matches, total })).toBe(expected);
});
