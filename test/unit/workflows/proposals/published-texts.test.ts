import { randomBytes } from 'node:crypto';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { KeyName } from '../../../../src/core/names/names.ts';
import { SecretValue } from '../../../../src/core/secret-value.ts';
import { alphabets, createRecipe, generate, valueKinds } from '../../../../src/keys/values/generate.ts';
import { findLeaks } from '../../../../src/workflows/proposals/published-texts.ts';
import { cpuMillisecondsOf } from '../../../support/cpu-time.ts';

const key = 'api-key' as KeyName;

function isFound(value: string, text: string): boolean {
  const found = findLeaks(new Map([[key, new SecretValue(value)]]), [{ name: 'file a.yaml', text }]);
  if (found.length > 0) expect(found).toEqual(['file a.yaml']);
  return found.length > 0;
}

/** The ways in which a text can contain a value. */
const forms: Record<string, (value: string) => string> = {
  plain: (value) => value,
  'cut after sixteen characters': (value) => value.slice(0, 16),
  JSON: (value) => JSON.stringify({ value }),
  'JSON within JSON': (value) => JSON.stringify({ body: JSON.stringify({ value }) }),
  base64: (value) => Buffer.from(value).toString('base64'),
  'base64 behind other bytes': (value) => Buffer.from(`user:${value}`).toString('base64'),
  base64url: (value) => Buffer.from(`x${value}`).toString('base64url'),
  hex: (value) => Buffer.from(value).toString('hex'),
  'upper-case hex': (value) => Buffer.from(value).toString('hex').toUpperCase(),
  'a URL': (value) => `https://example.test/?t=${encodeURIComponent(value)}`,
  'a form': (value) => new URLSearchParams({ value }).toString(),
  'a YAML scalar in quotes': (value) => `value: '${value.replaceAll("'", "''")}'`,
};

test.each(Object.entries(forms))('finds any generated value as %s', async (_name, form) => {
  const recipes = fc.oneof(
    ...alphabets.map((alphabet) => fc.constant(createRecipe({ kind: 'password', alphabet }))),
    fc
      .constantFrom(...valueKinds.filter((kind) => kind !== 'password'))
      .map((kind) => createRecipe({ kind })),
  );
  await fc.assert(
    fc.property(recipes, fc.lorem(), (recipe, around) => {
      let value = '';
      const bytes = (size: number): Uint8Array => randomBytes(size);
      const secret = generate(recipe, bytes);
      value = secret.open();
      expect(isFound(value, `${around}\n${form(value)}\n${around}`)).toBe(true);
      expect(isFound(value, around)).toBe(false);
    }),
    { numRuns: 40 },
  );
});

test('searches for a value with thousands of lines in one pass', () => {
  const lines = Array.from({ length: 3_000 }, () => randomBytes(48).toString('base64'));
  const text = Array.from({ length: 3_000 }, () => randomBytes(48).toString('base64')).join('\n');
  const cpuMs = cpuMillisecondsOf(() => {
    expect(isFound(lines.join('\n'), text)).toBe(false);
    expect(isFound(lines.join('\n'), `${text}\n    ${lines.at(-1)}`)).toBe(true);
  });
  // Searching once per line would take more than ten seconds.
  expect(cpuMs).toBeLessThan(4_000);
});

test('finds a value whose sixteenth character is half an emoji', () => {
  const value = 'fifteen-letters🔑 and more';
  expect(isFound(value, `is ${value}`)).toBe(true);
  expect(isFound(value, 'is something else')).toBe(false);
});

test('finds an indented multi-line key by its lines', () => {
  const lines = Array.from({ length: 4 }, () => randomBytes(32).toString('base64'));
  const value = ['-----BEGIN KEY-----', ...lines, '-----END KEY-----', ''].join('\n');
  expect(isFound(value, lines.map((line) => `    ${line}`).join('\r\n'))).toBe(true);
  expect(isFound(value, `data: ${Buffer.from(lines[2] ?? '').toString('base64')}`)).toBe(true);
  expect(isFound(value, '-----END KEY-----')).toBe(false);
});
