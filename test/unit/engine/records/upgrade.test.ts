import { expect, test } from 'vitest';
import { upgradeRecord } from '../../../../src/engine/records/upgrade.ts';

const [ended, open, hidden] = [{ number: 1, endedAt: '2026-02-01' }, { number: 3 }, { number: 2 }];
const lastLoss = { intactAt: '2026-01-01' };

test.each([
  [
    'the thaws of a cluster join the others',
    'freeze',
    { thawed: [1], thawedInClusters: [2] },
    { thawed: [1, 2] },
  ],
  [
    'an incident about a fault joins the others',
    'incident-seals',
    { last: 2, incidents: [ended], faultIncidents: [hidden] },
    { last: 2, incidents: [ended, hidden] },
  ],
  [
    'only one incident stays open',
    'incident-seals',
    { incidents: [open], faultIncidents: [hidden] },
    { incidents: [open] },
  ],
  [
    'a loss ends with its incident',
    'incident-data',
    { incidents: [ended], lastLoss },
    { incidents: [ended], lastLoss: { ...lastLoss, confirmedAt: ended.endedAt } },
  ],
  [
    'a confirmation can’t be older than its incident',
    'data-confirmation',
    { since: '2026-02-01', at: '2026-01-01' },
    { since: '2026-02-01' },
  ],
  [
    'a note that only matters until the merge is listed',
    'proposal',
    { progress: { notes: ['A.', 'Before you merge: B.'] } },
    { progress: { notes: ['A.', 'Before you merge: B.'], mergeWarnings: ['Before you merge: B.'] } },
  ],
])('%s', (_, kind, old, current) => {
  expect(upgradeRecord(kind, old)).toEqual(current);
  expect(upgradeRecord(kind, current)).toEqual(current);
});

test.each([
  ['an open loss', 'incident-data', { incidents: [ended, open], lastLoss }],
  [
    'a confirmed loss',
    'incident-data',
    { incidents: [ended], lastLoss: { ...lastLoss, confirmedAt: '2026-01-15' } },
  ],
  ['a confirmation', 'data-confirmation', { since: '2026-01-01', at: '2026-02-01' }],
  ['malformed content', 'freeze', { thawed: 1, thawedInClusters: [] }],
  ['a missing record', 'incident-data', undefined],
])('%s stays as it is', (_, kind, content) => {
  expect(upgradeRecord(kind, content)).toEqual(content);
});
