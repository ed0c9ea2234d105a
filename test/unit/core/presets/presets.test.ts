import { expect, test } from 'vitest';
import { lockoutOf } from '../../../../src/core/presets/presets.ts';

test('only a preset that lists a lockout has one', () => {
  const attempts = ['grafana', 'gitea', 'a-later-type', 'constructor'].map(
    (type) => lockoutOf(type)?.attempts,
  );
  expect(attempts).toEqual([5, undefined, undefined, undefined]);
});
