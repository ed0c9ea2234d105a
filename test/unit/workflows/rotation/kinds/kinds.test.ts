import { expect, test } from 'vitest';
import { StoredRotation } from '../../../../../src/workflows/rotation/batch/state.ts';

test('no two kinds of rotation accept the same state, because an old batch journal has no kind', () => {
  const shapes = StoredRotation.options.flatMap((state) => {
    const kind = state.shape.kind.safeParse(undefined).data;
    // A schema without a default kind accepts no such journal.
    if (kind === undefined) return [];
    const keys = Object.keys(state.shape);
    return { kind, keys, required: keys.filter((key) => !state.shape[key].safeParse(undefined).success) };
  });

  // The schemas are strict, so two can overlap only if each declares every key that the other requires.
  const covers = (one, other) => other.required.every((key) => one.keys.includes(key));
  const overlapping = shapes.flatMap((one) =>
    shapes
      .filter((other) => one !== other && covers(one, other) && covers(other, one))
      .map(({ kind }) => [one.kind, kind]),
  );

  expect(shapes.length).toBeGreaterThan(1);
  expect(overlapping).toEqual([]);
});
