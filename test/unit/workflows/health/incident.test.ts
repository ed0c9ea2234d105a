import { expect, test } from 'vitest';
import {
  addRateLimitedEntry,
  isoTime,
  markPublished,
  newIncident,
  type PublishableIncident,
} from '../../../../src/workflows/health/incident.ts';

test('reports flapping once, even if people were just mentioned', () => {
  const at = Date.parse('2026-11-24T02:14:00Z');
  let incident: PublishableIncident = newIncident(1, at);
  for (let change = 1; change <= 12; change += 1) {
    const entry = {
      at: isoTime(at + change),
      title: `change ${change}`,
      state: 'warning',
      mention: change === 9,
    } as const;
    incident = addRateLimitedEntry(incident, entry);
  }
  const title = incident.entries.map((entry) => entry.title);
  expect(title.slice(7)).toEqual([
    'change 8',
    'change 9',
    expect.stringContaining('The status keeps changing'),
  ]);
  expect(incident).toMatchObject({ changes: 12, suppressed: 3 });
});

test('does not mention people again for something that the first message already reports', () => {
  const at = Date.parse('2026-11-24T02:14:00Z');
  const worse = (minutes: number) =>
    ({ at: isoTime(at + minutes * 60_000), title: 'worse', state: 'failure', mention: true }) as const;
  const incident = { ...newIncident(1, at), entries: [worse(1), worse(3)] };
  const { incidents } = markPublished({ last: 1, incidents: [incident] }, 1, { ts: '1' }, at + 120_000);
  expect(incidents[0]?.entries.map(({ mention }) => mention)).toEqual([false, true]);
});
