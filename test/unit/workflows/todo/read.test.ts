import { expect, test, vi } from 'vitest';
import { joinWork } from '../../../../src/workflows/todo/read.ts';
import { fault } from '../../../support/fake-vault.ts';
import { openHarness } from '../../../support/harness.ts';

test('two roles of one secret stay two items', () => {
  const item = (path: string) => ({ kind: 'overdue', target: 'apps/web', readers: [], role: {}, path });
  const joined = joinWork([[item('a'), item('b')], [item('a')]]);
  expect(joined.map(({ path }) => path)).toEqual(['a', 'b']);
});

test('of two mounts that see a stuck pod, the one that can name an ExternalSecret counts', () => {
  const unmet = [{ workload: { namespace: 'apps' }, secret: 'web-secret' }];
  const named = { kind: 'key-missing', target: 'apps/web', readers: [{}], unmet };
  expect(joinWork([[named], [{ ...named, target: 'apps/web-secret', readers: [] }]])).toEqual([named]);
});

test('the to-do list says if it couldn’t check the pods, but keeps its colour', async () => {
  const harness = openHarness();
  vi.spyOn(harness.cluster, 'pods').mockRejectedValue(fault('kubernetes-denied'));
  const { state, title } = await harness.ask('secret todo media');
  expect([state, title]).toEqual(['info', 'Found no open items, but couldn’t check every app']);
});
