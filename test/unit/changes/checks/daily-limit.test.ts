import { expect, onTestFinished, test } from 'vitest';
import { timeoutSignal } from '../../../support/fast-clock.ts';
import { openHarness } from '../../../support/harness.ts';
import { wordsOf } from '../../../support/read-card.ts';
import { runOnFakes } from '../../../support/run-line.ts';

const rotate = 'secret rotate media/jellyfin api-key';
const leaked = 'secret leaked media/jellyfin api-key --confirm';

/** Opens a bot whose secret has had the day's only write. */
async function openAtLimit(maxVersions = 10) {
  const harness = openHarness({ settings: { rotationsPerDay: 1 } });
  onTestFinished(() => harness.operations.close());
  harness.vault.store.annotate('media/jellyfin', 'setup', false, (entry) => {
    entry.maxVersions = maxVersions;
  });
  await harness.ask(rotate);
  const version = async () =>
    (await harness.vault.metadata('media/jellyfin', { signal: timeoutSignal(5_000) })).currentVersion;
  return { harness, version };
}

test('a refusal says when the limit ends, and how to write the value', async () => {
  const { harness, version } = await openAtLimit();
  const words = wordsOf(await harness.ask(rotate));
  const endsAt = Date.parse(`${/Try again after (\S+ \S+) UTC/.exec(words)?.[1]}Z`);
  expect((endsAt - Date.now()) / 3_600_000).toBeCloseTo(24, 1);
  expect(words).toContain('chatelaine write kv/media/jellyfin api-key --after 8 --fingerprint ');
  expect((await runOnFakes(harness, words, { piped: 'mine\n' })).text).not.toContain('check');
  expect(await version()).toBe(9);
});

test('a leak gets one more write, and then the to-do list offers no rotation', async () => {
  const { harness, version } = await openAtLimit();
  await harness.ask(leaked);
  expect(await version()).toBe(9);
  expect(wordsOf(await harness.ask(leaked))).toContain('Try again after');
  expect(await version()).toBe(9);
  const todo = await harness.ask('secret todo');
  expect(wordsOf(todo)).toContain('Try again after');
  expect(todo.actions?.map(({ label }) => label)).not.toContain('Rotate media/jellyfin');
  harness.vault.overwrite('media/jellyfin', { 'api-key': 'written by hand' });
  await harness.ask('secret sync media/jellyfin');
  expect(wordsOf(await harness.ask('secret todo'))).toMatch(/Try again after \S+ \S+ UTC\./);
});

test('an undo doesn’t use up the write for a leak', async () => {
  const { harness, version } = await openAtLimit();
  const undo = harness.ask('secret undo media/jellyfin');
  await expect.poll(() => JSON.stringify(harness.messages)).toContain('rollback -mount');
  harness.vault.overwrite('media/jellyfin', { 'api-key': 'the value of v7' });
  await undo;
  await harness.ask(leaked);
  expect(await version()).toBe(10);
});

test('a leak gets no write that would push out the version from before the day’s writes', async () => {
  const { harness, version } = await openAtLimit(2);
  expect(wordsOf(await harness.ask(leaked))).toContain('Try again after');
  expect(await version()).toBe(8);
});
