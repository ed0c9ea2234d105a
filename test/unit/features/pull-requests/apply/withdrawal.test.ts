import { expect, test, vi } from 'vitest';
import { saveWithdrawal } from '../../../../../src/features/pull-requests/apply/withdrawal.ts';

test.each([
  ['written', 1],
  ['unknown', 0],
  [undefined, 0],
])('after a write in the state %s, %i versions are marked for reuse', async (write, marks) => {
  const annotate = vi.fn(async () => undefined);
  const save = vi.fn(async () => undefined);
  const state = {
    object: { path: 'web.yaml' },
    path: 'media/web',
    progress: { target: 'media/web', version: 2 },
    sources: [],
    write: write && { state: write },
  };
  const context = { state, save, vault: { annotate }, gitHost: { base: 'main' }, within: () => ({}) };
  await saveWithdrawal(context as never);
  expect(annotate).toHaveBeenCalledTimes(marks);
  expect(save.mock.calls).toMatchObject([
    [{ progress: { applied: { reason: { code: 'change-withdrawn' } } } }],
  ]);
});
