import { expect, test } from 'vitest';
import { systemClock } from '../../../../../src/core/clock.ts';
import { MergeConflicts } from '../../../../../src/features/pull-requests/watch/merge-conflicts.ts';
import { gitHostFault } from '../../../../support/fake-git-host.ts';
import { openGitHarness } from '../../../../support/git-harness.ts';

const call = { signal: new AbortController().signal, requestId: 'test' };
const list = 'kubernetes/apps/media/jellyseerr/app/kustomization.yaml';
const conflictMs = 10_000;

/** Opens a pull request that the Git host reports as not mergeable. The bot has seen that report once. */
async function openReported() {
  const harness = openGitHarness();
  const { gitHost } = harness;
  await harness.ask('secret new media/jellyseerr api-key --category application');
  const [{ record }] = await harness.proposals.list(call);
  gitHost.conflict(1);
  let now = 0;
  const clock = { ...systemClock, monotonic: () => now };
  const conflicts = new MergeConflicts({ gitHost, clock, conflictMs });
  const checkAfter = async (milliseconds: number, reported = {}) => {
    now += milliseconds;
    return conflicts.check(record, { ...(await gitHost.proposal(1)), ...reported }, call);
  };
  await checkAfter(0);
  return { gitHost, checkAfter };
}

test('a report is only believed after a long time if the base branch changed other files', async () => {
  const { gitHost, checkAfter } = await openReported();
  gitHost.put('README.md', '# Changed\n');
  expect([await checkAfter(0), await checkAfter(59 * conflictMs)]).toEqual([false, false]);
  expect(await checkAfter(conflictMs)).toBe(true);
});

test('there is no conflict if the base branch has the same change, as it does during a merge', async () => {
  const { gitHost, checkAfter } = await openReported();
  gitHost.takeByHand(1);
  expect([await checkAfter(0), await checkAfter(conflictMs)]).toEqual([false, false]);
});

test('each push to the base branch restarts the wait', async () => {
  const { gitHost, checkAfter } = await openReported();
  gitHost.put(list, 'resources: []\n');
  expect(await checkAfter(conflictMs)).toBe(false);
  expect(await checkAfter(conflictMs - 1)).toBe(false);
  expect(await checkAfter(1)).toBe(true);
});

test('a confirmed conflict lasts until the Git host stops reporting it', async () => {
  const { gitHost, checkAfter } = await openReported();
  gitHost.put(list, 'resources: []\n');
  expect([await checkAfter(0), await checkAfter(conflictMs)]).toEqual([false, true]);
  gitHost.put('README.md', '# Changed\n');
  expect(await checkAfter(0)).toBe(true);
  expect([await checkAfter(0, { mergeable: 'yes' }), await checkAfter(0)]).toEqual([false, false]);
});

test('a failed request confirms nothing, and is repeated', async () => {
  const { gitHost, checkAfter } = await openReported();
  gitHost.put(list, 'resources: []\n');
  await checkAfter(0);
  gitHost.fails.set('readFile', [gitHostFault('forge-unreachable')]);
  expect([await checkAfter(conflictMs), await checkAfter(0)]).toEqual([false, true]);
});

test('GitHub is believed without comparing files, even if the base branch keeps moving', async () => {
  const { gitHost, checkAfter } = await openReported();
  const onGitHub = { mergeBase: undefined };
  await checkAfter(0, onGitHub);
  gitHost.put('README.md', '# Changed\n');
  expect(await checkAfter(conflictMs, onGitHub)).toBe(true);
});

test('the Git host is believed if a person has pushed other files to the branch', async () => {
  const { gitHost, checkAfter } = await openReported();
  gitHost.pushTo((await gitHost.proposal(1)).branch, 'README.md', '# Ours\n');
  gitHost.put('README.md', '# Theirs\n');
  expect([await checkAfter(0), await checkAfter(conflictMs)]).toEqual([false, true]);
});
