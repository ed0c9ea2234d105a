import { expect, onTestFinished, test, vi } from 'vitest';
import { silentLog } from '../../../src/core/log.ts';
import { closedLabel, labelsFor } from '../../../src/engine/records/records.ts';
import { Resumer } from '../../../src/engine/resumer.ts';
import { recordsIn } from '../../support/records.ts';
import { manualClock } from '../interfaces/slack/manual-clock.ts';
import { leaveJournal, leaveLease, Replica, startRotation, until, World } from './world.ts';

/** Starts a resumer that searches once a minute. `nextSearch` resolves with the names that its next list returned. */
async function startResumer(world: World) {
  const clock = manualClock();
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const list = vi.spyOn(world.leasesInCluster, 'list');
  const sleep = vi.spyOn(clock, 'sleep');
  const resume = vi.fn(async () => undefined);
  const records = recordsIn(world.leasesInCluster);
  const options = { records, clock, owner: 'b', durationSeconds: 180, log: silentLog, stop: stop.signal };
  new Resumer({ ...options, assertKnown: () => undefined, isReclaiming: () => false, resume }).start();
  const isIdle = () => sleep.mock.calls.length === list.mock.calls.length;
  await until('the first search has ended', isIdle);
  async function nextSearch(): Promise<readonly string[]> {
    await clock.advance(60_000);
    await until('the search has ended', isIdle);
    return ((await list.mock.results.at(-1)?.value) ?? []).map(({ name }) => name);
  }
  return { nextSearch, resume };
}

test('closed journals are listed only every five minutes, and removed after ten', async () => {
  const world = new World();
  const replica = new Replica(world, 'a', { resumes: false, leaseSeconds: 30 });
  await startRotation(replica);
  await replica.operations.close();
  const { nextSearch } = await startResumer(world);
  const listedAt: number[] = [];
  for (let minute = 1; minute <= 15; minute += 1) if ((await nextSearch()).length > 0) listedAt.push(minute);
  expect(listedAt).toEqual([5, 10]);
  expect(world.leases.size).toBe(0);
});

test('an open journal that someone labelled as closed keeps its lock, and is still resumed', async () => {
  const world = new World();
  const { nextSearch, resume } = await startResumer(world);
  leaveJournal(world, {});
  Object.assign(world.leases.get('op-request1')?.labels ?? {}, { [closedLabel]: 'true' });
  leaveLease(world, 'lock-1', {}, { labels: labelsFor('lock'), owner: 'request1' });
  for (let minute = 1; minute < 5; minute += 1) expect(await nextSearch()).toEqual(['lock-1']);
  await nextSearch();
  expect(resume).toHaveBeenCalledOnce();
});
