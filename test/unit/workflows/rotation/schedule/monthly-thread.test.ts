/** A month's successful nights share a thread. Anything else reaches the channel. */

import { expect, onTestFinished, test } from 'vitest';
import { inMonthlyThread } from '../../../../../src/workflows/rotation/schedule/monthly-thread.ts';
import { startDueRotations } from '../../../../../src/workflows/rotation/schedule/schedule.ts';
import { Channel, isInChannel } from '../../../../scenarios/model/year/channel.ts';
import { externalSecret, workload } from '../../../../support/fake-cluster.ts';
import { fault } from '../../../../support/fake-vault.ts';
import { canary, nightContext, openHarness } from '../../../../support/harness.ts';

function withSchedule(watchSeconds = 0) {
  const channel = new Channel();
  const harness = openHarness({
    watches: true,
    through: (port, target) => (port === 'surface' ? channel : target),
  });
  onTestFinished(() => harness.operations.close());
  let nights = 0;
  /** Rotates the secret of a new app, apps/web-N. */
  async function night(date: string, alerts = 'C1'): Promise<void> {
    nights += 1;
    const path = `apps/web-${nights}`;
    harness.vault.put(path, { a: canary }, { 'chatelaine-locations': 'a=vault-only' }, 1);
    harness.cluster.add(externalSecret(path, [path]));
    harness.cluster.run(workload(path));
    const context = { ...nightContext(harness, nights), replyTo: { surface: 'slack', channel: alerts } };
    await startDueRotations(
      {
        ...context,
        settings: { ...context.settings, watchSeconds },
        operations: inMonthlyThread(context, date),
      },
      [{ path, key: 'a', names: [path], days: 30, last: '', due: '' }],
    );
  }
  const inChannel = () => channel.messages.filter(isInChannel).map(({ card }) => card.state);
  return { harness, channel, night, inChannel };
}

test('each month has one thread', async () => {
  const { channel, night } = withSchedule();
  for (const date of ['2027-01-02', '2027-01-30', '2027-02-01', '2027-02-02']) await night(date);
  expect(channel.messages.map(({ parent }) => channel.messages.indexOf(parent!))).toEqual([-1, 0, -1, 2]);
});

test('a failure is also posted in the channel', async () => {
  const { harness, night, inChannel } = withSchedule();
  await night('2027-01-02');
  harness.vault.fails.set('patch', fault('vault-denied'));
  await night('2027-01-03');
  expect(inChannel()).toEqual(['success', 'failure']);
});

test('a crash after a green result is posted in the channel', async () => {
  const { harness, night, inChannel } = withSchedule(600);
  await night('2027-01-02');
  await night('2027-01-03');
  const lastExit = { exitCode: 1, isOutOfMemory: false, startedAt: Date.now(), finishedAt: Date.now() };
  harness.cluster.restartedContainers.set('apps/web-2', {
    runningSince: undefined,
    restartCount: 3,
    lastExit,
  });
  await expect.poll(inChannel).toEqual(['success', 'failure']);
});

test('a failure starts no thread', async () => {
  const { harness, night, inChannel } = withSchedule();
  harness.vault.fails.set('patch', fault('vault-denied'));
  await night('2027-01-02');
  harness.vault.fails.clear();
  await night('2027-01-03');
  expect(inChannel()).toEqual(['failure', 'success']);
});

test('another alerts channel gets its own thread', async () => {
  const { night, inChannel } = withSchedule();
  await night('2027-01-02');
  await night('2027-01-03', 'C2');
  expect(inChannel()).toEqual(['success', 'success']);
});

test('a result that the thread refuses is posted in the channel', async () => {
  const { channel, night, inChannel } = withSchedule();
  await night('2027-01-02');
  const show = channel.show.bind(channel);
  channel.show = (place, ...rest) =>
    place.thread ? Promise.reject(fault('slack-refused')) : show(place, ...rest);
  await night('2027-01-03');
  expect(inChannel()).toEqual(['success', 'success']);
});
