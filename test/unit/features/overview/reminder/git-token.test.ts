import { expect, test } from 'vitest';
import { plainText } from '../../../../../src/core/cards/card.ts';
import { systemClock } from '../../../../../src/core/clock.ts';
import { silentLog } from '../../../../../src/core/log.ts';
import { warnOfGitTokenExpiry } from '../../../../../src/features/overview/reminder/git-token.ts';
import { FakeLeases } from '../../../../support/fake-leases.ts';
import { recordsIn } from '../../../../support/records.ts';

test('warns once for each token, 14 days before it expires, even if the pod restarts', async () => {
  const leases = new FakeLeases();
  async function check(today: string, expiry: string | undefined): Promise<readonly string[]> {
    const posted: string[] = [];
    const stop = new AbortController();
    await warnOfGitTokenExpiry({
      gitHost: { tokenExpiry: async () => expiry },
      records: recordsIn(leases),
      surface: { show: async (_place, { title }) => void posted.push(plainText(title)) },
      place: { surface: 'slack', channel: 'C1' },
      role: () => 'leader',
      clock: { ...systemClock, now: () => Date.parse(today), sleep: async () => stop.abort() },
      log: silentLog,
    }).run(stop.signal);
    return posted;
  }
  expect(await check('2030-01-01', undefined)).toEqual([]);
  expect(await check('2030-01-05', '2030-01-20')).toEqual([]);
  expect(await check('2030-01-06', '2030-01-20')).toEqual(['Chatelaine’s Git token expires on 2030-01-20']);
  expect(await check('2030-01-07', '2030-01-20')).toEqual([]);
  expect(await check('2030-02-10', '2030-02-20')).toHaveLength(1);
});
