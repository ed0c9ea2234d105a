import { expect, test } from 'vitest';
import { resembles } from '../../../../src/features/unread-paths/same-app.ts';

test.each([
  ['home/paperless', 'office/paperless-ngx', true],
  ['home/wiki', 'home/wkii', true],
  ['shop/db', 'apps/shop-secret', true],
  ['shop/db', 'wiki/db', false],
  ['home/shop', 'home/shopping', false],
  ['media/sonarr', 'media/radarr', false],
])('%s may have moved to %s: %s', (path, next, expected) => {
  expect(resembles(next, [])({ path, readers: [] })).toBe(expected);
});
