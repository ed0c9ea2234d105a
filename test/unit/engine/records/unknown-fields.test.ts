import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import {
  keepUnknownFields,
  parseStored,
  safeParseStored,
} from '../../../../src/engine/records/unknown-fields.ts';

const Reader = z.strictObject({ name: z.string(), state: z.enum(['waiting', 'live']) });

const State = z.strictObject({
  readers: z.array(Reader).default([]),
  notes: z.array(z.strictObject({ text: z.string() })).optional(),
  byName: z.record(z.string(), Reader).optional(),
  current: Reader.optional(),
  renewal: z
    .discriminatedUnion('state', [
      z.strictObject({ state: z.literal('waiting'), tries: z.int() }),
      z.strictObject({ state: z.literal('failed'), reason: z.string() }),
    ])
    .optional(),
  work: z
    .union([
      z.strictObject({ role: z.string() }),
      z.strictObject({ role: z.string(), turn: z.enum(['a', 'b']) }),
    ])
    .optional(),
});

type State = z.infer<typeof State>;

function rewrite(stored: object, change: (state: State) => State): unknown {
  return keepUnknownFields(State, stored, change(parseStored(State, stored)));
}

const reader = (name: string, more: object = {}) => ({ name, state: 'waiting' as const, ...more });

test('unknown fields at any depth are hidden from the reader and written back', () => {
  const stored = {
    more: { deep: [1] },
    constructor: 'x',
    readers: [reader('a', { more: 1 })],
    byName: { b: reader('b', { more: 2 }) },
    renewal: { state: 'waiting', tries: 1, reason: 'known only to the other variant' },
    work: { role: 'r', turn: 'a', more: 3 },
  };
  expect(parseStored(State, stored)).toEqual({
    readers: [reader('a')],
    byName: { b: reader('b') },
    renewal: { state: 'waiting', tries: 1 },
    work: { role: 'r', turn: 'a' },
  });
  expect(rewrite(stored, (state) => ({ ...state, notes: [] }))).toEqual({ ...stored, notes: [] });
});

test.each([
  ['enum value', { readers: [{ name: 'a', state: 'paused' }] }],
  ['variant', { renewal: { state: 'paused', tries: 1 } }],
  ['enum value that another option of the union would ignore', { work: { role: 'r', turn: 'c' } }],
])('an unknown %s is not tolerated', (_, stored) => {
  expect(safeParseStored(State, { ...stored, more: 1 }).success).toBe(false);
});

test('a known field that was removed stays removed', () => {
  const stored = { readers: [], current: reader('a', { more: 1 }), more: 2 };
  expect(rewrite(stored, (state) => ({ ...state, current: undefined }))).toEqual({ readers: [], more: 2 });
});

describe('in an array, an unknown field', () => {
  test('follows its element when elements are added, removed, reordered and changed', () => {
    const stored = { readers: ['a', 'b', 'c'].map((name) => reader(name, { more: name })) };
    const readers = [reader('d'), { name: 'c', state: 'live' as const }, reader('a')];
    expect(rewrite(stored, () => ({ readers }))).toEqual({
      readers: [reader('d'), reader('c', { state: 'live', more: 'c' }), reader('a', { more: 'a' })],
    });
  });

  test('of an element without an identifying field is kept only while that element is unchanged', () => {
    const stored = { notes: ['x', 'y'].map((text) => ({ text, more: text })) };
    expect(rewrite(stored, (state) => ({ ...state, notes: [{ text: 'y' }, { text: 'z' }] }))).toEqual({
      readers: [],
      notes: [{ text: 'y', more: 'y' }, { text: 'z' }],
    });
  });

  test('is dropped if it could belong to either of two elements', () => {
    const stored = { readers: [reader('a', { more: 1 }), reader('a', { more: 2 })] };
    const readers = [{ name: 'a', state: 'live' as const }];
    expect(rewrite(stored, () => ({ readers }))).toEqual({ readers });
  });
});

test.each<[string, object, Partial<State>]>([
  ['another object', { current: reader('a', { more: 1 }) }, { current: reader('b') }],
  [
    'another variant',
    { renewal: { state: 'waiting', tries: 1, more: 1 } },
    { renewal: { state: 'failed', reason: 'r' } },
  ],
  ['another option of a union', { work: { role: 'r', more: 1 } }, { work: { role: 'r', turn: 'a' } }],
])('an unknown field does not pass to %s', (_, stored, change) => {
  expect(rewrite(stored, () => ({ readers: [], ...change }))).toEqual({ readers: [], ...change });
});
