import { expect, test } from 'vitest';
import { uncheckedPodLines } from '../../../../src/workflows/todo/cards.ts';

test('a namespace whose pods couldn’t be listed is a gap, even without a watched workload', () => {
  const namespaces = new Map([
    ['jobs', { code: 'pods-unreadable', error: 'denied' }],
    ['media', []],
  ]);
  expect(uncheckedPodLines([{ survey: { unchecked: [], namespaces } }])).toEqual([
    'Couldn’t check the pods in 1 namespace.',
  ]);
});
