import { expect, test } from 'vitest';
import { replaceAllAsGo } from '../../../../src/core/formats/go-regexp.ts';
import { rewrites } from '../../../scenarios/contract/external-secrets/rewrites.ts';

// The External Secrets contract checks the same cases against the real operator.
test.each(rewrites)('replaces like Go: $steps gives $makes', ({ steps, makes }) => {
  const made = steps.reduce<string | undefined>(
    (name, [source, target]) => replaceAllAsGo(name ?? 'refused', source, target),
    'API_KEY',
  );
  expect(made).toBe(makes);
});

test('refuses patterns that Go doesn’t compile, and obscure syntax', () => {
  expect(replaceAllAsGo('a', '(?<!x)a', 'b')).toBeUndefined();
  expect(replaceAllAsGo('a', 'a'.repeat(1_001), 'b')).toBeUndefined();
});
