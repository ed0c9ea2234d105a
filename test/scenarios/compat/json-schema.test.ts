/* The schema comparison that the other compatibility tests rely on. */
import { expect, test } from 'vitest';
import { z } from 'zod';
import { breakingChanges, type JsonSchema } from './support/json-schema.ts';

const fields = {
  note: z.string().max(10).optional(),
  mode: z.enum(['a', 'b']).default('a'),
  items: z.array(z.union([z.object({ path: z.string() }), z.object({ role: z.string() })])),
};

function changesTo(changed: z.ZodRawShape): readonly string[] {
  const schemaOf = (shape: z.ZodRawShape): JsonSchema =>
    z.toJSONSchema(z.object(shape), { io: 'input' }) as JsonSchema;
  return breakingChanges(schemaOf(fields), schemaOf(changed));
}

test.each<[string, z.ZodRawShape]>([
  ['an optional key', { added: z.string().optional() }],
  ['a choice', { mode: z.enum(['a', 'b', 'c']).default('a') }],
  ['a longer limit', { note: z.string().max(20).optional() }],
  ['another type', { note: z.union([z.number(), z.string()]).optional() }],
  ['a variant', { items: z.array(z.union([z.object({ id: z.int() }), ...fields.items.element.options])) }],
])('adding %s breaks nothing', (_name, change) => {
  expect(changesTo({ ...fields, ...change })).toEqual([]);
});

test.each<[string, z.ZodRawShape]>([
  ['.: added is now required', { added: z.string() }],
  ['.mode: no longer accepts "b"', { mode: z.enum(['a']).default('a') }],
  ['.mode: different default', { mode: z.enum(['a', 'b']).default('b') }],
  ['.note: lower maxLength', { note: z.string().max(5).optional() }],
  ['.note: no longer of type string', { note: z.number().optional() }],
  ['.items[].role: removed', { items: z.array(z.object({ path: z.string() })) }],
])('reports %s', (expected, change) => {
  expect(changesTo({ ...fields, ...change })).toContain(expected);
});

test('reports a renamed optional key', () => {
  const { note, ...others } = fields;
  expect(changesTo({ ...others, comment: note })).toEqual(['.note: removed']);
});
