import { expect, test } from 'vitest';
import { awaitCaches } from '../../../src/app/await-caches.ts';

/** Returns the simulated seconds until the wait ends. Each cluster is a function from those seconds to its health. */
async function secondsWaited(home, others = []): Promise<number> {
  let now = 0;
  const clock = {
    monotonic: () => now,
    async sleep() {
      now += 1_000;
    },
  };
  const clusterOf = (healthAt) => ({ health: () => healthAt(now / 1_000) });
  const waiting = { clock, call: { signal: new AbortController().signal }, isPersonal: false };
  await awaitCaches(waiting, clusterOf(home), others.map(clusterOf), 15_000);
  return now / 1_000;
}

const loaded = () => ({ ready: true });

/** A page arrives every eight seconds. */
const loading = (pages: number) => (seconds: number) => ({
  ready: false,
  isStarting: true,
  received: 500 * Math.min(pages, Math.floor(seconds / 8)),
});

const slow = (seconds: number) => (seconds < 100 ? loading(20)(seconds) : loaded());

test('waits for as long as objects keep arriving', async () => {
  expect(await secondsWaited(slow)).toBe(100);
});

test('waits as long for a remote cluster', async () => {
  expect(await secondsWaited(loaded, [slow])).toBe(100);
});

test('gives up 15 seconds after the last page', async () => {
  expect(await secondsWaited(loading(2))).toBe(31);
});

test('gives up on a silent remote cluster after ten seconds', async () => {
  expect(await secondsWaited(loaded, [loading(0)])).toBe(10);
});

test('doesn’t wait for the remote clusters after giving up on its own', async () => {
  expect(await secondsWaited(loading(0), [loading(0)])).toBe(15);
});
