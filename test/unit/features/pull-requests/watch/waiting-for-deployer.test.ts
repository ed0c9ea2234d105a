/** A merged proposal that the deployer doesn't apply right away. */

import { expect, onTestFinished, test, vi } from 'vitest';
import { systemClock } from '../../../../../src/core/clock.ts';
import { overdueMs } from '../../../../../src/core/ports/deployer.ts';
import { externalSecret } from '../../../../support/fake-cluster.ts';
import { openGitHarness } from '../../../../support/git-harness.ts';
import { clock, shownText } from '../../../../support/harness.ts';

const call = { signal: new AbortController().signal, requestId: 'test' };

test('a long wait no longer silences alerts, and still finishes', async () => {
  const harness = openGitHarness();
  const sync = Promise.withResolvers<void>();
  Object.assign(harness.flux, {
    held: sync.promise,
    delay: { what: 'someone must sync it', needsPerson: true },
  });
  const card = () => harness.messages[0]?.at(-1);
  await harness.ask('secret new media/jellyseerr token --category application');
  harness.gitHost.merge(1);
  await harness.follow(async () => (await harness.proposals.list(call)).length === 0);
  expect([card().state, shownText(card())]).toEqual([
    'waiting',
    expect.stringContaining('Someone must sync it.'),
  ]);

  harness.cluster.add(externalSecret('media/jellyseerr', ['media/jellyseerr#token']));
  sync.resolve();
  await harness.follow(() => card().state === 'success');
});

test('with no deployer, a change that the cluster can’t show is not a success', async () => {
  const harness = openGitHarness();
  harness.flux.sight = { state: 'not-installed' };
  harness.cluster.add(externalSecret('media/plex', ['media/plex']));
  const card = () => harness.messages[0]?.at(-1);
  await harness.ask('secret new media/plex token --category application');
  await harness.follow(() => card().state === 'warning' || card().state === 'success');
  expect([card().state, shownText(card())]).toEqual([
    'warning',
    expect.stringMatching(/can’t confirm that commit \w+ was applied/i),
  ]);
});

test('an overdue wait notifies once, although its reason changes', async () => {
  const harness = openGitHarness();
  const sync = Promise.withResolvers<void>();
  harness.flux.held = sync.promise;
  await harness.ask('secret new media/jellyseerr token --category application');
  harness.gitHost.merge(1);
  await harness.follow(() => harness.flux.asked.length > 0);
  const before = harness.replies.size;
  for (const what of ['it waits for a Job', 'it waits for a Deployment'])
    await harness.flux.asked[0].wanted.onDelay({ what, needsPerson: true, isOverdue: true });
  expect(harness.replies.size).toBe(before + 1);

  harness.cluster.add(externalSecret('media/jellyseerr', ['media/jellyseerr#token']));
  sync.resolve();
  await harness.follow(() => harness.messages[0]?.at(-1).state === 'success');
});

const overdueReplies = ({ replies }) =>
  [...replies.values()].filter((each) => /longer than usual/.test(JSON.stringify(each)));

test('the wait before values can be entered becomes overdue too', async () => {
  const harness = openGitHarness();
  const delay = { what: 'it waits for a Job', needsPerson: false };
  Object.assign(harness.flux, { held: new Promise(() => undefined), delay });
  await harness.ask('secret new media/jellyseerr token --kind typed --category application');
  harness.gitHost.merge(1);
  await harness.follow(() => shownText(harness.messages[0].at(-1)).includes('waits for a Job'));
  expect(overdueReplies(harness)).toEqual([]);
  const later = vi.spyOn(systemClock, 'monotonic').mockReturnValue(systemClock.monotonic() + overdueMs + 1);
  onTestFinished(() => later.mockRestore());
  await harness.follow(() => overdueReplies(harness).length === 1);
});

test('with no deployer, the wait becomes overdue, and continues', async () => {
  const { startTimer } = clock;
  const sooner = vi
    .spyOn(clock, 'startTimer')
    .mockImplementation((ms, end) => startTimer(ms === overdueMs ? 10 : ms, end));
  onTestFinished(() => sooner.mockRestore());
  const harness = openGitHarness();
  harness.flux.sight = { state: 'not-installed' };
  await harness.ask('secret new media/jellyseerr token --category application');
  harness.gitHost.merge(1);
  await harness.follow(() => overdueReplies(harness).length === 1);
  harness.cluster.add(externalSecret('media/jellyseerr', ['media/jellyseerr#token']));
  await harness.follow(() => harness.messages[0].at(-1).state === 'success');
  expect(overdueReplies(harness)).toHaveLength(1);
});
