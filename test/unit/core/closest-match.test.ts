import { describe, expect, test } from 'vitest';
import { closestMatch } from '../../../src/core/closest-match.ts';

const names = ['media/jellyfin', 'media/sonarr', 'home/plex', 'api-key', 'tls'];

describe('the closest match', () => {
  test.each([
    ['media/jellfin', 'media/jellyfin'],
    ['media/jelyfin', 'media/jellyfin'],
    ['apy-key', 'api-key'],
    ['API_KEY', 'api-key'],
    ['tsl', undefined],
    ['tl', 'tls'],
    ['media/radarr', undefined],
    ['', undefined],
    ['x'.repeat(10_000), undefined],
  ])('%s: %s', (typed, meant) => {
    expect(closestMatch(typed, names)).toBe(meant);
  });
});

test('prefers the same spelling among names that differ only in case and separators', () => {
  expect(closestMatch('API_KY', ['api-key', 'API_KEY'])).toBe('API_KEY');
});
