import { expect, test, vi } from 'vitest';
import { joinWork } from '../../../../src/workflows/todo/read.ts';
import { fault } from '../../../support/fake-vault.ts';
import { openHarness } from '../../../support/harness.ts';
import { container, pod } from '../../../support/pods.ts';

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

test.each([
  ['kubernetes-denied', 'info'],
  ['kubernetes-unreachable', 'warning'],
] as const)(
  'after %s, the to-do list says that it couldn’t check the pods, as %s',
  async (code, expected) => {
    const harness = openHarness();
    vi.spyOn(harness.cluster, 'pods').mockRejectedValue(fault(code));
    const { state, title } = await harness.ask('secret todo media');
    expect([state, title]).toEqual([expected, 'Found no open items, but couldn’t check every app']);
  },
);

test.each([
  ['secret todo media', 'warning'],
  ['secret list media', 'warning'],
  ['secret todo media --kind leaked', 'info'],
])('if an app may be unable to start, %s is shown as %s', async (line, expected) => {
  const harness = openHarness();
  const references = [{ secret: 'certificates', readAt: 'always' }];
  const containers = [container({ runningSince: undefined, references })];
  const waiting = pod({ name: 'job-1', owner: undefined, createdAt: 0, isReady: false, containers });
  vi.spyOn(harness.cluster, 'pods').mockResolvedValue([waiting]);
  const { state, title } = await harness.ask(line);
  expect(state).toBe(expected);
  expect(title.includes('can’t tell whether Pod media/job-1 can start')).toBe(expected === 'warning');
});
