import { describe, expect, test } from 'vitest';
import { updateSeals } from '../../../../../src/features/alerts/seal/incidents.ts';
import { reconcileSeals } from '../../../../../src/features/alerts/seal/reconcile.ts';
import { isoTime, markPublished } from '../../../../../src/workflows/health/incident.ts';
import { initialSealState, type SealState } from '../../../../../src/workflows/health/seal-state.ts';

const at = Date.parse('2026-11-24T02:14:00.000Z');
const sealed: SealState = updateSeals(
  initialSealState,
  { at, replicas: [{ name: 'vault-0', address: 'http://vault-0:8200', state: 'sealed' }] },
  { stableMs: 300_000 },
);
const posted = (message: string): SealState => markPublished(sealed, 1, { message }, at);

describe('the same incident', () => {
  test.each(['leader', 'follower'] as const)(
    'that two pods posted continues in the stored message, for a %s',
    (role) => {
      const { state, duplicates } = reconcileSeals(posted('mine'), posted('stored'), role);
      expect(state.incidents.map(({ messageRef: shown }) => shown)).toEqual([{ message: 'stored' }]);
      expect(duplicates.map(({ messageRef: shown }) => shown)).toEqual([{ message: 'mine' }]);
    },
  );

  test.each([
    ['mine', posted('one'), sealed],
    ['stored', sealed, posted('one')],
    ['both', posted('one'), posted('one')],
  ])('continues in the only message: %s', (_, mine, stored) => {
    const { state, duplicates } = reconcileSeals(mine, stored, 'leader');
    expect(state.incidents.map(({ messageRef: shown }) => shown)).toEqual([{ message: 'one' }]);
    expect(duplicates).toEqual([]);
  });
});

test('a new leader that keeps its own incident still publishes the end of stored incidents', () => {
  const [open] = posted('stored').incidents;
  const stored = { ...sealed, incidents: [{ ...open!, since: isoTime(at - 1), endedAt: isoTime(at) }] };
  const { state, duplicates } = reconcileSeals(posted('mine'), stored, 'leader');
  expect(state.incidents).toMatchObject([
    { number: 1, messageRef: { message: 'stored' }, endedAt: isoTime(at) },
    { number: 2, messageRef: { message: 'mine' } },
  ]);
  expect(state.last).toBe(2);
  expect(duplicates).toEqual([]);
});
