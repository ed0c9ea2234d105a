import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  blocks,
  everything,
  FreezeScope,
  grantCovers,
  parseScope,
} from '../../../../src/engine/permissions/freeze-scope.ts';
import { matchesPattern } from '../../../../src/engine/permissions/patterns.ts';
import { cpuMillisecondsOf } from '../../../support/cpu-time.ts';

const scope = (text: string): FreezeScope => FreezeScope.parse(text);

describe('the scope of a freeze', () => {
  test.each(['media', 'media/*', 'media/**', '**', '*', 'team-*', 'kv_1/a.b@c', 'everything'])(
    'accepts %j',
    (text) => {
      expect(FreezeScope.safeParse(text).success).toBe(true);
    },
  );

  test.each([
    '',
    '/',
    'media/',
    '/media',
    'a//b',
    '../x',
    'a/..',
    '***',
    'a b',
    'a\nb',
    'а',
    '%2e',
    'a?b',
    'a'.repeat(257),
  ])('%j is rejected', (text) => {
    expect(FreezeScope.safeParse(text).success).toBe(false);
  });

  test('is the same whether copied from a Slack message or typed', () => {
    expect(FreezeScope.parse('media/\u2217\u2217')).toBe('media/**');
  });

  test('is rejected with too many wildcards, and matched quickly otherwise', () => {
    expect(FreezeScope.safeParse('*a'.repeat(7)).success).toBe(false);
    const costly = scope('**a**a**a**a**a**b');
    expect(cpuMillisecondsOf(() => blocks(costly, ['a'.repeat(512)]))).toBeLessThan(2_000);
  });

  test.each([
    ['media', ['media', 'media/jellyfin'], true],
    ['media', ['home', 'home/homarr', 'media/jellyfin'], false],
    ['media/jellyfin', ['home', 'home/homarr', 'media/jellyfin'], true],
    ['media/*', ['media', 'media/jellyfin', 'shared/smtp'], true],
    ['shared/**', ['media', 'media/gallery', 'shared/smtp'], true],
    ['shared/*', ['media', 'media/gallery', 'shared/a/b'], false],
    ['*', [], false],
  ] as const)('%j blocks a change to %j: %s', (text, touched, stopped) => {
    expect(blocks(scope(text), touched)).toBe(stopped);
  });

  test('a global freeze blocks changes to all secrets, and any scope blocks a write with unknown targets', () => {
    for (const given of [undefined, scope('*'), scope('everything'), scope('**')]) {
      expect(parseScope(given)).toBe(everything);
    }
    expect(blocks(everything, [])).toBe(true);
    expect(blocks(scope('media'), undefined)).toBe(true);
  });

  const word = fc.stringMatching(/^[a-z][a-z0-9-]{0,6}$/);
  const segment = fc.oneof(
    word,
    fc.constantFrom('*', '**'),
    word.map((each) => `${each}*`),
  );
  const scopes = fc.array(segment, { minLength: 1, maxLength: 3 }).map((parts) => scope(parts.join('/')));

  test('stops exactly what its pattern matches', async () => {
    const names = fc.array(fc.array(word, { minLength: 1, maxLength: 3 }).map((each) => each.join('/')));
    await fc.assert(
      fc.property(scopes, names, (each, touched) => {
        const matched = each === everything || touched.some((name) => matchesPattern(each, name));
        expect(blocks(each, touched)).toBe(matched);
      }),
      { numRuns: 500 },
    );
  });

  test('a grant covers a scope only if it covers every namespace and path in it', async () => {
    const grant = fc.record({
      namespaces: fc.array(fc.oneof(word, fc.constantFrom('*', '**')), { maxLength: 3 }),
      paths: fc.array(fc.oneof(scopes.map(String), fc.constant('**')), { maxLength: 3 }),
    });
    await fc.assert(
      fc.property(grant, fc.array(word, { minLength: 2, maxLength: 3 }), (given, parts) => {
        const path = parts.join('/');
        fc.pre(grantCovers(given, scope(path)));
        expect(given.namespaces.some((each) => matchesPattern(each, parts[0] ?? ''))).toBe(true);
        expect(given.paths.some((each) => matchesPattern(each, path))).toBe(true);
      }),
      { numRuns: 500 },
    );
  });

  test.each([
    [['*'], ['**'], '**', true],
    [['*'], ['media/**'], '**', false],
    [['media'], ['**'], '**', false],
    [['media'], ['**'], 'media', true],
    [['media'], ['**'], 'media/**', true],
    [['media'], ['media/*'], 'media/**', false],
    [['media'], ['**'], 'home/x', false],
    [['media'], ['**'], 'm*', false],
    [['media'], ['**'], '**/jellyfin', false],
  ])('a grant of %j and %j covers %j: %s', (namespaces, paths, text, reached) => {
    expect(grantCovers({ namespaces, paths }, scope(text))).toBe(reached);
  });
});
