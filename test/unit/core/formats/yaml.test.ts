import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { parseYaml } from '../../../../src/core/formats/yaml.ts';

const read = (text: string) => parseYaml(text).documents[0];

test('reads any document as the library does', async () => {
  const property = fc.property(fc.jsonValue(), (value) => {
    const text = stringify({ value, alias: value });
    expect(read(text)?.value).toEqual(parse(text));
  });
  await fc.assert(property, { seed: 27, numRuns: 300 });
});

test('returns a value or a problem for any text', async () => {
  const unit = fc.constantFrom('a', ': ', '\n', ' ', '- ', '&a ', '*a', '<<', '[', ']', '{', '}', '---', '!');
  const property = fc.property(fc.string({ unit, maxLength: 20 }), (text) => {
    for (const { value, problem } of parseYaml(text).documents)
      expect(value === undefined).toBe(problem !== undefined);
  });
  await fc.assert(property, { seed: 27, numRuns: 1000 });
});

test('a map’s own keys override merged keys, and earlier sources override later ones', () => {
  expect(read('a: 0\n<<: [{ a: 1, b: 1 }, { b: 2, c: 2 }]')?.value).toEqual({ a: 0, b: 1, c: 2 });
});

test('finds a duplicate key in a wide map', () => {
  const text = `${Array.from({ length: 20_000 }, (_, index) => `k${index}: v\n`).join('')}k0: v`;
  expect(read(text)?.problem).toEqual({ line: 20_001, cause: 'a key appears twice in the same map' });
});

test('refuses aliases that expand exponentially', () => {
  const levels = Array.from({ length: 30 }, (_, n) => `a${n + 1}: &a${n + 1} [*a${n}, *a${n}]`);
  expect(read(`a0: &a0 x\n${levels.join('\n')}`)?.problem?.cause).toContain('too much data');
});

test.each([
  ['```yaml\na: 1\n```\n', 1, 'Markdown code fence'],
  ['a: 1\rb: 2\r', 1, 'only a carriage return'],
  ['a: 1\nb:\u00a02\nc: 3\n', 2, 'non-breaking space'],
  ['- a:\u00a0[1]\n  b: 2\n', 1, 'non-breaking space'],
])('names the real cause if %j can’t be parsed', (text, line, cause) => {
  expect(read(text)?.problem).toEqual({ line, cause: expect.stringContaining(cause) });
});
