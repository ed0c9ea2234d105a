import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { type Card, plainText } from '../../../../../src/core/cards/card.ts';
import { type Clock, systemClock } from '../../../../../src/core/clock.ts';
import { silentLog } from '../../../../../src/core/log.ts';
import type { SnapshotStatus } from '../../../../../src/core/ports/snapshots.ts';
import type { ThreadedSurface } from '../../../../../src/core/ports/surface.ts';
import { incidentActivity } from '../../../../../src/features/alerts/recent-incidents.ts';
import { monitorSnapshots } from '../../../../../src/features/alerts/snapshot/alert.ts';
import { FakeLeases } from '../../../../support/fake-leases.ts';
import { FakeSnapshots } from '../../../../support/fake-snapshots.ts';
import { fault } from '../../../../support/fake-vault.ts';
import { recordsIn } from '../../../../support/records.ts';
import { waitFor } from '../../../../support/until.ts';

const hour = 3_600_000;
const start = Date.parse('2026-11-24T12:00:00Z');
const at = (hours: number): string => new Date(start + hours * hour).toISOString();
const cronJob = { schedule: '17 */6 * * *', suspended: false, createdAt: at(-1000) };
const good = (hours: number): SnapshotStatus => ({ cronJob, lastGood: at(hours), runs: [] });

interface Message {
  readonly cards: Card[];
  readonly thread: Card[];
}

/** Counts the checks. */
class CountedSnapshots extends FakeSnapshots {
  checks = 0;

  override status(): Promise<SnapshotStatus> {
    this.checks += 1;
    return super.status();
  }
}

/** Leases and a channel in memory, and a clock that the test moves. */
class World {
  readonly leases = new FakeLeases();
  readonly snapshots = new CountedSnapshots();
  readonly messages: Message[] = [];
  slackDown = false;
  pauses = 0;
  #now = start;
  #stop = new AbortController();

  readonly surface: ThreadedSurface = {
    show: async (_place, card) => {
      this.#answer();
      this.messages.push({ cards: [card], thread: [] });
      return { message: String(this.messages.length - 1) };
    },
    update: async (shown, card) => {
      this.#answer();
      this.messages[Number(shown['message'])]?.cards.push(card);
    },
    reply: async (shown, card) => {
      this.#answer();
      this.messages[Number(shown['message'])]?.thread.push(card);
    },
  };

  #answer(): void {
    if (this.slackDown) throw fault('slack-unreachable');
  }

  /**
   * Advances to this many hours after the start, and waits for enough checks that the first one has
   * taken full effect.
   */
  async at(hours: number): Promise<void> {
    this.#now = start + hours * hour;
    const before = this.snapshots.checks;
    await waitFor(() => this.snapshots.checks >= before + 5, 'five checks', 5_000);
  }

  /** Starts a bot pod, which replaces the previous one. */
  watch(role: 'leader' | 'follower' = 'leader') {
    this.stop();
    this.#stop = new AbortController();
    const clock: Clock = {
      ...systemClock,
      now: () => this.#now,
      sleep: (ms, signal) => {
        this.pauses += 1;
        return systemClock.sleep(Math.min(ms, 2), signal);
      },
    };
    const options = {
      records: recordsIn(this.leases, { clock }),
      surface: this.surface,
      place: { surface: 'test' },
      role: () => role,
      clock,
      log: silentLog,
      chain: () => undefined,
    };
    const rules = { maxAgeMs: 13 * hour, graceMs: hour / 12 };
    const watch = monitorSnapshots(options, { snapshots: this.snapshots, rules, pollMs: 60_000 });
    for (const loop of watch.loops()) loop.run(this.#stop.signal).catch(() => undefined);
    return watch.store;
  }

  stop(): void {
    this.#stop.abort(new Error('stopped'));
  }
}

let world: World;

beforeEach(() => {
  world = new World();
});
afterEach(() => world.stop());

const title = (card: Card | undefined): string => plainText(card?.title ?? '');

/** Snapshots have stopped, and the message about it is posted. */
async function stopped(): Promise<void> {
  world.snapshots.sight = good(-12);
  world.watch();
  await world.at(0);
  expect(world.messages).toEqual([]);
  await world.at(1.1);
  expect(world.messages).toEqual([]);
  await world.at(1.2);
}

describe('snapshot monitoring', () => {
  test('keeps an incident on record while it is open and after it has ended', async () => {
    const call = { signal: new AbortController().signal, requestId: 'test' };
    const recent = async () => (await incidentActivity({ records: recordsIn(world.leases), call })).entries;
    await stopped();
    await expect.poll(recent).toMatchObject([{ what: 'opened an incident about missing Vault snapshots' }]);
    world.snapshots.sight = good(7);
    await world.at(7.1);
    await world.at(8);
    await expect.poll(recent).toMatchObject([{}, { what: expect.stringMatching(/^closed/) }]);
  });

  test('posts one message when snapshots stop, and resolves it after the next successful one', async () => {
    await stopped();
    expect(world.messages).toHaveLength(1);
    expect(title(world.messages[0]?.cards[0])).toBe('Vault snapshots have stopped');
    await world.at(2);
    expect(world.messages[0]?.cards).toHaveLength(1);
    world.snapshots.sight = good(7);
    await world.at(7.1);
    expect(world.messages).toHaveLength(1);
    expect(title(world.messages[0]?.cards.at(-1))).toBe('Vault snapshots have resumed');
    expect(world.messages[0]?.thread.map(title)).toEqual(['Snapshots have resumed']);
    await world.at(8);
    expect(world.messages).toHaveLength(1);
  });

  test('resolves the incident once the resumed CronJob has taken a snapshot', async () => {
    const suspended = { ...cronJob, suspended: true };
    world.snapshots.sight = { ...good(-1), cronJob: suspended };
    world.watch();
    await world.at(0);
    await world.at(0.1);
    // After 13 h the snapshots are also late, but the advice is still to resume them.
    await world.at(13);
    expect(world.messages[0]?.cards.at(-1)?.lines?.map(plainText).join()).toContain('kubectl patch cronjob');
    world.snapshots.sight = good(-1);
    await world.at(14);
    expect(world.messages[0]?.thread.map(title)).toEqual([
      'The CronJob is active, but hasn’t produced a snapshot yet',
    ]);
    expect(world.messages[0]?.cards.at(-1)?.state).toBe('warning');
    world.snapshots.sight = good(15);
    await world.at(15.1);
    expect(world.messages[0]?.cards.at(-1)?.state).toBe('success');
  });

  test('continues with the previous leader’s message', async () => {
    await stopped();
    world.snapshots.sight = good(7);
    world.watch();
    await world.at(7.1);
    expect(world.messages).toHaveLength(1);
    expect(world.messages[0]?.cards.at(-1)?.state).toBe('success');
  });

  test('reports each failed Job once, and sends reminders at growing intervals', async () => {
    await stopped();
    const failed = { name: 'j-1', state: 'failed', startedAt: at(2), why: 'BackoffLimitExceeded' } as const;
    world.snapshots.sight = { ...good(-12), runs: [failed] };
    await world.at(2);
    await world.at(3);
    for (const hours of [26, 30, 75, 80]) await world.at(hours);
    expect(world.messages[0]?.thread.map(title)).toEqual([
      'Job j-1 failed: BackoffLimitExceeded',
      'Still no Vault snapshot',
      'Still no Vault snapshot',
    ]);
  });

  test.each<[what: string, sight: SnapshotStatus, words: string]>([
    ['no CronJob', { runs: [] }, 'Vault isn’t being backed up: the snapshot CronJob is missing'],
    [
      'a suspended one',
      { ...good(-1), cronJob: { ...cronJob, suspended: true } },
      'Vault snapshots are suspended',
    ],
    ['none yet', { cronJob, runs: [] }, 'No Vault snapshot has been taken yet'],
  ])('reports %s', async (_what, sight, words) => {
    world.snapshots.sight = sight;
    world.watch();
    await world.at(0);
    expect(world.messages).toEqual([]);
    await world.at(0.1);
    expect(title(world.messages[0]?.cards[0])).toContain(words);
  });

  test('posts one message with the original time after a Slack outage', async () => {
    world.snapshots.sight = { runs: [] };
    world.slackDown = true;
    const watch = world.watch();
    await world.at(0);
    await world.at(1);
    expect(watch.problems()).toEqual(['an alert hasn’t been sent yet: slack-unreachable']);
    await world.at(2);
    world.slackDown = false;
    await world.at(2.1);
    await world.at(3);
    expect(watch.problems()).toEqual([]);
    expect(world.messages.map(({ cards }) => title(cards[0]))).toEqual([
      'Vault isn’t being backed up: the snapshot CronJob is missing',
    ]);
    const details = world.messages[0]?.cards.at(-1)?.details ?? [];
    expect(details.map(plainText).join('\n')).toMatch(/wasn’t posted until 2026-11-24T14:0\d/);
  });

  test('posts nothing while the API server is unreachable or another pod leads', async () => {
    world.snapshots.sight = fault('kubernetes-unreachable');
    world.watch();
    for (const hours of [0, 100]) await world.at(hours);
    world.snapshots.sight = { runs: [] };
    world.watch('follower');
    const [checks, pauses] = [world.snapshots.checks, world.pauses];
    await waitFor(() => world.pauses >= pauses + 20, 'twenty pauses', 5_000);
    expect(world.snapshots.checks).toBe(checks);
    expect(world.messages).toEqual([]);
    expect(world.leases.stored.get('incident-snapshots')).toBeUndefined();
  });
});
