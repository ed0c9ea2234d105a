import { expect, test } from 'vitest';
import { podsWithOldValue } from '../../../../../src/changes/delivery/pods/evidence.ts';
import type { NewPods } from '../../../../../src/changes/delivery/state.ts';
import type { Pod } from '../../../../../src/core/ports/pods.ts';
import { container, pod } from '../../../../support/pods.ts';

/** The Secret had the new value at 10.5 s, and Kubernetes reports whole seconds. */
const since = 10_500;

test.each<[string, Partial<NewPods>, Partial<Pod>, boolean]>([
  ['with this restart’s annotation', { mark: 'op' }, { restartMark: 'op' }, false],
  ['with another restart’s annotation', { mark: 'op' }, { restartMark: 'earlier' }, true],
  ['of a revision that Reloader created', { oldRevisions: ['a'] }, { revision: 'b' }, false],
  [
    'of the revision that came back after Reloader’s change',
    { oldRevisions: ['a'] },
    { revision: 'a' },
    true,
  ],
  ['created for the restart of a Rollout', { createdFrom: 10_000 }, {}, false],
  ['whose container started later', {}, { containers: [container({ runningSince: 11_000 })] }, false],
  [
    'with one container that started earlier',
    {},
    { containers: [container({ runningSince: 11_000 }), container()] },
    true,
  ],
])('a pod from the second of the change, %s', (_what, newPods, fields, hasOldValue) => {
  const old = podsWithOldValue([pod({ createdAt: 10_000, ...fields })], { since, ...newPods });
  expect(old.length === 1).toBe(hasOldValue);
});
