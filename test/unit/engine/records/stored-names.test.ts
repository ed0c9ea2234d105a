/* Stored data may have older names, while the code sees only the current ones. */
import { expect, test } from 'vitest';
import { z } from 'zod';
import { copyState, isImmutable, longList } from '../../../../src/engine/journal/copy-state.ts';
import {
  storedAs,
  storedLike,
  toStored,
  withStoredForm,
  withStoredValues,
} from '../../../../src/engine/records/stored-names.ts';
import {
  hasUnknownFields,
  keepUnknownFields,
  parseStored,
  safeParseStored,
} from '../../../../src/engine/records/unknown-fields.ts';

const shared = z.string();
const Step = z.strictObject({
  name: shared,
  text: storedAs('words', shared),
  state: withStoredValues(z.enum(['done', 'unverifiable']), { unverifiable: 'unsure' }),
});
const State = z.strictObject({
  steps: z.array(Step).default([]),
  current: z.union([Step, z.array(Step)]).optional(),
  child: storedLike([Step], z.record(z.string(), z.unknown())).optional(),
});

const step = { name: 'unsure', text: 'unverifiable', state: 'unverifiable' } as const;
const storedStep = { name: 'unsure', words: 'unverifiable', state: 'unsure' };

test.each([
  ['a list', { steps: [step] }, { steps: [storedStep] }],
  ['a union', { steps: [], current: step }, { steps: [], current: storedStep }],
  ['a list in a union', { steps: [], current: [step] }, { steps: [], current: [storedStep] }],
  ['an untyped field', { steps: [], child: step }, { steps: [], child: storedStep }],
])('only the declared names are translated in %s', (_, state, stored) => {
  expect(toStored(State, state)).toEqual(state);
  expect(parseStored(State, state)).toEqual(state);
  expect(parseStored(State, stored)).toEqual(state);
  expect(hasUnknownFields(State, stored)).toBe(false);
});

test('a field from a newer release survives next to a stored name', () => {
  const stored = { steps: [{ ...storedStep, added: 1 }] };
  const next = keepUnknownFields(State, stored, { steps: [{ ...step, text: 'changed' }] });
  expect(next).toEqual({ steps: [{ ...step, text: 'changed', added: 1 }] });
});

test.each([null, 'text', { steps: 1 }, { steps: [null] }])(
  '%j is left for the parser to reject',
  (stored) => {
    expect(safeParseStored(State, stored).success).toBe(false);
  },
);

test('the items of a long list keep their identity between saves', () => {
  const { steps } = copyState({ steps: Array.from({ length: longList }, () => step) }) as z.infer<
    typeof State
  >;
  const Marked = z.array(
    withStoredForm(Step, { fromStored: (each) => each, toStored: (each) => ({ ...each, mark: 1 }) }),
  );
  const [first] = toStored(Marked, steps);
  expect(first).toHaveProperty('mark');
  expect(isImmutable(first)).toBe(true);
  expect(toStored(Marked, steps)[0]).toBe(first);
});
