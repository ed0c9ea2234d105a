import { expect, test } from 'vitest';
import { memberCard } from '../../../../../src/features/alerts/members/cards.ts';
import { memberRecord, updateMembers } from '../../../../../src/features/alerts/members/incidents.ts';

const rules = { graceMs: 30_000, stableMs: 300_000 };

const [healthy, unhealthy] = [true, false].map((each) => [{ name: 'vault-2', healthy: each }]);

/** One check a minute. */
const after = (...checks) =>
  checks.reduce(
    (state, peers, minute) => updateMembers(state, { at: minute * 60_000, since: 0, peers }, rules),
    memberRecord.empty,
  ).incidents;

test('an unlisted member gets one alert, after the grace period', () => {
  expect(after(healthy)).toEqual([]);
  expect(after(healthy, healthy, healthy).map((each) => memberCard(each, []).title)).toEqual([
    'vault-2 isn’t in the bot’s list of Vault nodes',
  ]);
});

test('the channel hears once if that member becomes unhealthy later', () => {
  expect(after(healthy, healthy, unhealthy, unhealthy)[0].entries).toMatchObject([
    { title: 'vault-2 is now unhealthy, and may be sealed', mention: true },
  ]);
});

test('the incident ends once the member is listed', () => {
  expect(after(healthy, healthy, ...Array.from({ length: 6 }, () => []))[0].endedAt).toBeDefined();
});
