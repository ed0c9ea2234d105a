import { expect, test } from 'vitest';
import { quoteIfWord } from '../../../src/core/text.ts';

test.each([
  ['session', '“session”'],
  ['PASSWORD', '“PASSWORD”'],
  ['api-key', 'api-key'],
  ['DB_PASSWORD', 'DB_PASSWORD'],
  ['media/jellyfin', 'media/jellyfin'],
])('quotes a name only if it is a plain word: %s', (name, shown) => {
  expect(quoteIfWord(name)).toBe(shown);
});
