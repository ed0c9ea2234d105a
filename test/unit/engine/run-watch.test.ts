/** What becomes of a green card if the bot couldn't see the pods when its watch ended. */

import { describe, expect, type Mock, onTestFinished, test, vi } from 'vitest';
import { watchPods } from '../../../src/changes/delivery/pods/watch.ts';
import { runWatch } from '../../../src/engine/run-watch.ts';
import { fault } from '../../support/fake-vault.ts';
import { crashedContainer, FakeWorker } from '../../support/fake-worker.ts';
import { clock, type Harness, openHarness } from '../../support/harness.ts';
import { wordsOf } from '../../support/read-card.ts';
import { until } from '../../support/until.ts';

const path = 'media/jellyfin';

/** The app is known to work on the previous version, so only the time can rule out a rollback. */
function open(worker: FakeWorker, watches: boolean): Harness {
  const harness = openHarness({ worker, watches, settings: { watchSeconds: 600 } });
  onTestFinished(() => harness.operations.close());
  harness.vault.store.entry(path)!.custom['chatelaine-healthy'] = 'v7';
  return harness;
}

/** Rotates, applies `meanwhile`, and has another pod take the watch over this many seconds after its end. */
async function takeOver(line: string, lateSeconds: number, meanwhile: (harness: Harness) => unknown) {
  const worker = new FakeWorker();
  const first = open(worker, false);
  expect((await first.ask(line)).state).toBe('success');
  first.replies.clear();
  meanwhile(first);
  const now = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + (600 + lateSeconds) * 1000);
  const second = openHarness({ worker, over: first });
  onTestFinished(async () => {
    await second.operations.close();
    now.mockRestore();
  });
  const isClosed = () => JSON.stringify([...first.leases.stored.values()]).includes('dev/closed');
  expect(isClosed()).toBe(false);
  await until('the journal to be closed', isClosed);
  expect(worker.jobs.size).toBe(0);
  const card = first.messages.at(-1)!.at(-1)!;
  const replies = [...first.replies.values()].map(wordsOf);
  const verified = first.vault.store.entry(path)?.custom['chatelaine-proven'];
  return { state: card.state, text: wordsOf(card), actions: card.actions, replies, verified };
}

const crash = ({ cluster }: Harness) => cluster.restartedContainers.set(path, crashedContainer());

describe.each([
  ['a rotation', `secret rotate ${path} api-key`],
  ['a batch', 'secret rotate media/* --location vault-only --confirm'],
])('just after the watch of %s has ended,', (_what, line) => {
  test('a crash corrects the card, but isn’t rolled back', async () => {
    const { text, actions, verified, ...result } = await takeOver(line, 2, crash);
    expect(result).toEqual({ state: 'failure', replies: [expect.stringContaining('@robin')] });
    expect(verified).not.toBe('v8');
    expect(text).toContain('after the watch period');
    expect(actions?.map(({ label }) => label).join()).toContain('Undo');
  });

  test.each([
    ['an outage', fault('deadline-passed')],
    ['a bug', new Error('unexpected')],
  ])('%s that hides the pods only delays the correction', async (_cause, error) => {
    const { state } = await takeOver(line, 2, (harness) => {
      crash(harness);
      vi.spyOn(harness.cluster, 'pods').mockImplementation(() => {
        setImmediate(() => vi.mocked(harness.cluster).pods.mockRestore?.());
        return Promise.reject(error);
      });
    });
    expect(state).toBe('failure');
  });
});

const rotate = `secret rotate ${path} api-key`;

test('healthy pods end a late watch silently', async () => {
  expect(await takeOver(rotate, 2, () => undefined)).toMatchObject({ state: 'success', replies: [] });
});

test.each<[string, number, (harness: Harness) => unknown]>([
  [
    'the pods still can’t be listed',
    595,
    ({ cluster }) => cluster.fails.set('pods', fault('deadline-passed')),
  ],
  ['the verified pods are gone', 2, ({ cluster }) => vi.spyOn(cluster, 'pods').mockResolvedValue([])],
  ['a crash may be unrelated', 86_400, crash],
])('a reply warns of an unfinished watch if %s', async (_, late, meanwhile) => {
  expect(await takeOver(rotate, late, meanwhile)).toMatchObject({
    state: 'success',
    verified: 'v8',
    replies: [expect.stringMatching(/Couldn’t finish watching.*out of date.*media\/jellyfin/s)],
  });
});

test.each([
  ['an error during the watch', 0, 1],
  ['the bot was suspended until long after the watch', 86_400, 0],
])('a crash that is seen after %s (%i s) starts %i rollbacks', async (_, seconds, rollbacks) => {
  const harness = open(new FakeWorker(), true);
  await harness.ask(rotate);
  const pods = vi.spyOn(harness.cluster, 'pods').mockRejectedValueOnce(new Error('unexpected'));
  await until('another look', () => pods.mock.calls.length > 4);
  const realNow = Date.now;
  const now = vi.spyOn(Date, 'now').mockImplementation(() => realNow() + seconds * 1000);
  onTestFinished(() => now.mockRestore());
  crash(harness);
  await until('the reply', () => harness.replies.size > 0);
  expect(harness.vault.store.entry(path)?.current).toBe(8 + rollbacks);
});

test.each([
  ['an excused restart', 1, () => ({ excusedRestart: { cause: 'crash', pod: 'b', excuse: 'alone' } })],
  ['the failure of another pod', 2, ({ reason }) => ({ reason: { ...reason, pod: 'b' } })],
])('%s after a crash makes %i notifications in all', async (_what, count, change) => {
  const { replies } = await takeOver(rotate, 2, (harness) => {
    crash(harness);
    const watch = harness.operations.definitionOf('rotate').watch!;
    const original = watch.findChange;
    const findChange = vi
      .spyOn(watch, 'findChange')
      .mockImplementationOnce(original)
      .mockImplementationOnce(async ({ state }) => ({
        consumers: state.consumers.map((each) => ({ ...each, ...change(each) })),
      }));
    onTestFinished(() => findChange.mockRestore());
  });
  expect(replies).toEqual(Array(count).fill(expect.stringContaining('@robin')));
});

test('a watch that reaches its limit of corrections says that it is unfinished', async () => {
  const { replies } = await takeOver(rotate, 2, ({ operations }) => {
    const watch = operations.definitionOf('rotate').watch!;
    const findChange = vi.spyOn(watch, 'findChange').mockResolvedValue({});
    onTestFinished(() => findChange.mockRestore());
  });
  expect(replies).toEqual([expect.stringContaining('Couldn’t finish watching')]);
});

/** Runs a watch of 600 s, on a clock that only `findChange` and the pauses between attempts move. */
function openRun(findChange: Mock) {
  const time = { now: 0 };
  const sleep = async (ms: number) => void (time.now += ms);
  const stepped = { now: () => time.now, monotonic: () => time.now, sleep };
  const [call, onError] = [new AbortController(), vi.fn()];
  const run = { clock: stepped, call, watch: { findChange }, openContext: () => ({}), onError };
  return { time, onError, watch: () => runWatch(run, 600_000) };
}

test.each([
  [60, 1],
  [599, 2],
])('a failed request %i s into a watch of 600 s takes %i runs', async (seconds, runs) => {
  const findChange = vi.fn().mockImplementationOnce(({ onGap }) => {
    time.now = seconds * 1000;
    onGap('unreadable');
    time.now = 600_000;
  });
  const { time, watch } = openRun(findChange);
  expect(await watch()).toEqual({ code: 'unchanged' });
  expect(findChange).toHaveBeenCalledTimes(runs);
});

test.each([
  [600, 'unchanged'],
  [700, 'unknown'],
])('if the pods are gone, a watch of 600 s that ends after %i s is %s', async (seconds, code) => {
  const { time, watch } = openRun(
    vi.fn(async ({ onGap }) => {
      time.now = seconds * 1000;
      onGap('gone');
    }),
  );
  expect(await watch()).toEqual({ code });
});

test('an interruption ends the watch, so that another pod can take it over', async () => {
  const error = fault('lease-lost');
  const { watch } = openRun(vi.fn().mockRejectedValueOnce(error));
  await expect(watch()).rejects.toBe(error);
});

test('only the first of several errors is logged', async () => {
  const [first, second] = [new Error('first'), new Error('second')];
  const { onError, watch } = openRun(vi.fn().mockRejectedValueOnce(first).mockRejectedValueOnce(second));
  expect(await watch()).toEqual({ code: 'unchanged' });
  expect(onError.mock.calls).toEqual([[first]]);
});

test.each([
  ['that never had pods leaves no gap', 0, []],
  ['whose pods are gone leaves a gap', 1, ['gone']],
])('a workload %s', async (_, createdUntil, gaps) => {
  const onGap = vi.fn();
  const context = { clock, workloads: { pods: async () => [] }, call: {}, within: () => ({}), onGap };
  await watchPods(context, [{ kind: 'Deployment', name: path, newPods: { createdUntil } }], 0);
  expect(onGap.mock.calls.flat()).toEqual(gaps);
});
