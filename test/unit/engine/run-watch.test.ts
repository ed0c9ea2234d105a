/** What becomes of a green card if the bot couldn't see the pods when its watch ended. */

import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { fault } from '../../support/fake-vault.ts';
import { crashedContainer, FakeWorker } from '../../support/fake-worker.ts';
import { type Harness, openHarness } from '../../support/harness.ts';
import { wordsOf } from '../../support/read-card.ts';
import { until } from '../../support/until.ts';

const path = 'media/jellyfin';
const unfinished = 'couldn’t finish watching';

/** Rotates, applies `meanwhile`, and has another pod take the watch over this many seconds after its end. */
async function takeOver(line: string, lateSeconds: number, meanwhile: (harness: Harness) => unknown) {
  const worker = new FakeWorker();
  const first = openHarness({ worker, settings: { watchSeconds: 600 } });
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
  return { state: card.state, text: wordsOf(card), actions: card.actions, replies: first.replies.size };
}

const crash = ({ cluster }: Harness) => cluster.restartedContainers.set(path, crashedContainer());

describe.each([
  ['a rotation', `secret rotate ${path} api-key`],
  ['a batch', 'secret rotate media/* --location vault-only --confirm'],
])('just after the watch of %s has ended,', (_what, line) => {
  test('a crash corrects the card, but isn’t rolled back', async () => {
    const { text, actions, ...result } = await takeOver(line, 2, crash);
    expect(result).toEqual({ state: 'failure', replies: 1 });
    expect(text).toContain('didn’t undo this automatically');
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

test.each<[string, number, boolean, (harness: Harness) => unknown]>([
  ['healthy pods', 2, false, () => undefined],
  ['pods that stay hidden', 595, true, ({ cluster }) => cluster.fails.set('pods', fault('deadline-passed'))],
  ['a crash that may be unrelated', 86_400, true, crash],
])(
  'with %s %i s after the watch, the card says that it is unfinished: %s',
  async (_, late, says, meanwhile) => {
    const { state, text, replies } = await takeOver(`secret rotate ${path} api-key`, late, meanwhile);
    expect([state, replies, text.includes(unfinished)]).toEqual(['success', 0, says]);
  },
);
