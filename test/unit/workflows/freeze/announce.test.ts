import { describe, expect, test } from 'vitest';
import { type Card, plainText } from '../../../../src/core/cards/card.ts';
import { systemClock } from '../../../../src/core/clock.ts';
import { silentLog } from '../../../../src/core/log.ts';
import { everything, FreezeScope } from '../../../../src/engine/permissions/freeze-scope.ts';
import { announceFreezes } from '../../../../src/workflows/freeze/announce.ts';
import { Freezes } from '../../../../src/workflows/freeze/store.ts';
import { FakeLeases } from '../../../support/fake-leases.ts';
import { fault } from '../../../support/fake-vault.ts';
import { admin } from '../../../support/harness.ts';
import { putSigned, recordsIn } from '../../../support/records.ts';
import { until } from '../../engine/world.ts';

const call = { signal: new AbortController().signal, requestId: 'test' };

function openChannel() {
  const leases = new FakeLeases();
  const messages: Card[][] = [];
  const slack = { down: false, asked: 0 };
  const replica = { leads: 'first' };
  const stop = new AbortController();
  const start = (name: string): Promise<void> =>
    announceFreezes({
      freezes: new Freezes({
        records: recordsIn(leases),
        clock: { ...systemClock, monotonic: () => performance.now() * 1_000 },
      }),
      records: recordsIn(leases),
      surface: {
        async show(_place, card) {
          slack.asked += 1;
          if (slack.down) throw fault('slack-unreachable');
          messages.push([card]);
          return { message: String(messages.length - 1) };
        },
        async update(shown, card) {
          messages[Number(shown['message'])]?.push(card);
        },
      },
      place: { surface: 'test' },
      role: () => (replica.leads === name ? 'leader' : 'follower'),
      clock: systemClock,
      log: silentLog,
      freezeMs: 5,
    }).run(stop.signal);
  const freezes = new Freezes({ records: recordsIn(leases), clock: systemClock });
  const freeze = (scope: FreezeScope) =>
    freezes.freeze({ scope, by: admin, since: new Date().toISOString(), reason: 'a test' }, call);
  const says = (message: number): string => plainText(messages[message]?.at(-1)?.title ?? '');
  return { leases, messages, slack, replica, freezes, freeze, says, start, stop: () => stop.abort() };
}

describe('the alerts channel', () => {
  test('gets one message for a freeze, and the current leader edits it after the thaw', async () => {
    const channel = openChannel();
    const loops = [channel.start('first'), channel.start('second')];
    await channel.freeze(everything);
    await channel.freeze(FreezeScope.parse('media'));
    await until('both are told', () => channel.messages.length === 2);
    expect([channel.says(0), channel.says(1)]).toEqual([
      'Changes to all secrets are frozen',
      'Changes to secrets in media are frozen',
    ]);
    channel.replica.leads = 'second';
    await channel.freezes.thaw(everything, admin, call, true);
    await until('the thaw is told', () => channel.says(0).includes('allowed again'));
    expect(channel.says(0)).toBe('Changes to all secrets are allowed again');
    expect(channel.says(1)).toBe('Changes to secrets in media are frozen');
    expect(channel.messages).toHaveLength(2);
    channel.stop();
    await Promise.all(loops);
  });

  test('gets its messages after a Slack outage, and a warning about an unreadable Lease', async () => {
    const channel = openChannel();
    channel.slack.down = true;
    const loop = channel.start('first');
    await channel.freeze(everything);
    await until('it was tried', () => channel.slack.asked > 1);
    channel.slack.down = false;
    await until('it is told', () => channel.messages.length === 1);
    const lease = channel.leases.stored.get('freeze');
    if (lease === undefined) throw new Error('there is no Lease');
    const resourceVersion = `${lease.resourceVersion}0`;
    channel.leases.stored.set('freeze', { ...lease, resourceVersion, annotations: {} });
    await until('that is told', () => channel.messages.length === 2);
    expect(channel.says(1)).toContain('can’t be read');
    channel.stop();
    await loop;
  });

  test('gets one message for each freeze while the record of announcements can’t be read', async () => {
    const channel = openChannel();
    const lease = putSigned(channel.leases, 'announced-freezes', 'announced-freezes', 'another form');
    const loop = channel.start('first');
    await channel.freeze(everything);
    await until('the first is announced', () => channel.messages.length > 0);
    await channel.freeze(FreezeScope.parse('media'));
    await until('the second is announced', () => channel.messages.length > 1);
    channel.stop();
    await loop;
    expect(channel.says(1)).toBe('Changes to secrets in media are frozen');
    expect(channel.leases.stored.get(lease.name)).toEqual(lease);
  });
});
