import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  formatObjectName,
  KeyName,
  Namespace,
  type ObjectName,
  ResourceName,
  VaultMount,
  VaultPath,
} from '../../../../src/core/names/names.ts';
import { quote } from '../../../../src/core/sanitize.ts';
import { anyCharacter } from '../../../support/any-character.ts';
import { objectName } from '../../../support/fake-cluster.ts';

/** Text that is almost a path. */
const nearlyPath = fc
  .array(
    fc.constantFrom('a', 'B', '7', '.', '..', '/', '?', '#', '%2e', '-', '_', '~', '@', 'а', '／', '\n', ' '),
    {
      maxLength: 12,
    },
  )
  .map((parts) => parts.join(''));
const anyText = fc.oneof(
  nearlyPath,
  fc.string({ unit: anyCharacter, maxLength: 60 }),
  fc.string({ maxLength: 60 }),
);

describe('VaultPath', () => {
  test("an accepted path allows no traversal, can't terminate a URL path, and is unchanged by decoding", async () => {
    let accepted = 0;
    await fc.assert(
      fc.property(anyText, (text) => {
        for (const name of [VaultPath, VaultMount]) {
          if (!name.safeParse(text).success) continue;
          accepted += 1;
          expect(text).not.toMatch(/\.\.|[?#%\\;\s]|^$|^\/|\/$|\/\/|[^\x21-\x7e]/);
          expect(text.split('/')).not.toContain('.');
          expect(new URL(`http://vault/v1/kv/data/${text}`).pathname).toBe(`/v1/kv/data/${text}`);
        }
      }),
      { numRuns: 400 },
    );
    expect(accepted).toBeGreaterThan(20);
  });

  test.each([
    ['', 'is empty'],
    ['a//b', 'has an empty segment'],
    ['/a', 'has an empty segment'],
    ['a/', 'has an empty segment'],
    ['a/../b', 'must not contain two dots in a row'],
    ['a..b', 'must not contain two dots in a row'],
    ['.hidden', 'can only contain'],
    ['a/./b', 'can only contain'],
    ['a?version=1', 'can only contain'],
    ['a%2fb', 'can only contain'],
    ['mediа/jellyfin', 'can only contain'],
    ['a'.repeat(513), 'is longer than 512 characters'],
    [`a/${'b'.repeat(129)}`, 'has a segment longer than 128 characters'],
  ])('%j is refused: it %s', (text, why) => {
    expect(VaultPath.safeParse(text).error?.issues[0]?.message).toContain(why);
  });

  test.each(['media/jellyfin', 'a', 'team_a/x.y@z+1=2~3-4', '_x'])('%j is accepted', (text) => {
    expect(VaultPath.parse(text)).toBe(text);
  });
});

describe('Kubernetes names', () => {
  test("follow the API server's rules for labels and subdomains", async () => {
    await fc.assert(
      fc.property(anyText, (text) => {
        if (Namespace.safeParse(text).success) expect(text).toMatch(/^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/);
        if (ResourceName.safeParse(text).success)
          expect(text).toMatch(/^[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?$/);
        if (KeyName.safeParse(text).success) expect(text).toMatch(/^\.?\w[\w.-]{0,252}$/);
      }),
      { numRuns: 300 },
    );
  });

  test.each(['Media', '-a', 'a-', 'a.b', 'a/b', 'а', 'a'.repeat(64)])(
    '%j is not a valid namespace',
    (text) => {
      expect(Namespace.safeParse(text).success).toBe(false);
    },
  );

  test.each(['a..b', '.a', 'a.', 'A', 'a_b', 'a'.repeat(254)])('%j is not a valid object name', (text) => {
    expect(ResourceName.safeParse(text).success).toBe(false);
  });

  test('are rejected in linear time, even hostile ones', () => {
    const hostile = `${'a-'.repeat(20_000)}!`;
    expect(Namespace.safeParse(hostile).success).toBe(false);
    expect(ResourceName.safeParse(hostile).success).toBe(false);
  });

  test('are formatted the way people type them', () => {
    const name: ObjectName = objectName('media/jellyfin');
    expect(formatObjectName(name)).toBe('media/jellyfin');
  });
});

describe('quote', () => {
  test('escapes control, invisible, bidirectional and private characters, and limits the length', async () => {
    await fc.assert(
      fc.property(fc.string({ unit: anyCharacter, maxLength: 200 }), (text) => {
        const quoted = quote(text);
        expect(quoted).not.toMatch(/[\p{Cc}\p{Cf}\p{Co}\p{Cs}\p{Cn}\p{Zl}\p{Zp}]/u);
        expect(quoted.length).toBeLessThanOrEqual(42);
      }),
      { numRuns: 300 },
    );
  });

  test.each([
    ['jelly\u200bfin', '“jelly\\u{200b}fin”'],
    ['a\u202eb', '“a\\u{202e}b”'],
    ['a\nb\u001b[31m', '“a\\u{a}b\\u{1b}[31m”'],
    ['soft\u00adhyphen', '“soft\\u{ad}hyphen”'],
    ['Zürich', '“Zürich”'],
    ['', '“”'],
  ])('%j is shown as %s', (text, shown) => {
    expect(quote(text)).toBe(shown);
  });
});
