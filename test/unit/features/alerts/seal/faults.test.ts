import { describe, expect, test } from 'vitest';
import type { Replica } from '../../../../../src/core/ports/vault.ts';
import type { ServiceEvidence } from '../../../../../src/features/alerts/seal/evidence.ts';
import { updateSeals } from '../../../../../src/features/alerts/seal/incidents.ts';
import { findOpenIncident, initialSealState } from '../../../../../src/workflows/health/seal-state.ts';

const start = Date.parse('2026-11-24T02:14:00.000Z');
const failing = {
  cause: 'requests-failing',
  why: 'Vault answered with HTTP 500',
  since: new Date(start).toISOString(),
} as const;
const states: Record<string, Replica['state']> = { A: 'active', S: 'standby', E: 'sealed', U: 'unreachable' };

/** The seconds, a letter for each node (Active, Standby, sEaled, Unreachable), and the evidence. */
type Poll = readonly [seconds: number, letters: string, evidence?: ServiceEvidence];

function after(polls: readonly Poll[], unsealKey?: string, from = initialSealState): SealState {
  return polls.reduce((state, [seconds, letters, evidence]) => {
    const replicas = letters.split('').map((letter, index) => ({
      name: `vault-${index}`,
      address: '',
      state: states[letter] ?? 'active',
      unsealKey,
    }));
    return updateSeals(state, { at: start + seconds * 1000, replicas, evidence }, { stableMs: 60_000 });
  }, from);
}

const thread = (state: SealState): readonly string[] =>
  state.incidents.flatMap(({ entries }) => entries.map(({ title }) => title));

describe('the all-clear', () => {
  test('isn’t given for unsealed nodes without a leader', () => {
    const state = after([
      [0, 'ASS'],
      [1, 'EEE'],
      [3, 'SSS'],
      [4, 'SSS'],
    ]);
    expect(findOpenIncident(state)?.severity).toBe('emergency');
    expect(thread(state)).not.toContain('Vault is serving secrets again');
  });

  test('waits for a served request', () => {
    const unproven = after([
      [0, 'EEE'],
      [3, 'ASS', 'unknown'],
    ]);
    expect(thread(unproven)).toEqual([]);
    expect(thread(after([[4, 'ASS', 'working']], undefined, unproven))).toEqual([
      'Vault is serving secrets again',
    ]);
  });

  test('isn’t given by a new leader that has no evidence yet', () => {
    const state = after([
      [0, 'ASS', failing],
      [30, 'ASS', 'unknown'],
    ]);
    expect(state.fault?.cause).toBe('requests-failing');
    expect(findOpenIncident(state)?.calmSince).toBeUndefined();
  });
});

test('a Vault that fails requests after its unseal stays in one incident, whose thread names the new cause', () => {
  const state = after([
    [0, 'EEE'],
    [3, 'ASS', 'unknown'],
    [20, 'ASS', failing],
  ]);
  expect(state.incidents).toHaveLength(1);
  expect(thread(state)).toEqual(['Vault is failing requests and can’t serve secrets']);
  expect(findOpenIncident(state)?.resync).toBeUndefined();
});

describe.each(['login-refused', 'token-refused', 'policy-denied', 'rate-limited'])('after %s', (cause) => {
  const lockedOut = { ...failing, cause };
  const later = { ...failing, since: new Date(start + 50_000).toISOString() };
  const flaps = Array.from({ length: 12 }, (_, index): Poll => [index, index % 2 ? 'ASE' : 'ASS', lockedOut]);
  const mentions = (state: SealState) => state.incidents[0].entries.filter(({ mention }) => mention);

  test.each<[string, Poll[]]>([
    ['a seal', [flaps[0], [60, 'EEE']]],
    ['failing requests in a muted thread', [...flaps, [60, 'ASS', later]]],
    [
      'a loop',
      [flaps[0], [60, 'EEE'], [70, 'ASS', lockedOut], [80, 'EEE'], [90, 'ASS', lockedOut], [99, 'EEE']],
    ],
  ])('the key holders are mentioned once more for %s', (_, polls) => {
    expect(mentions(after(polls))).toHaveLength(1);
  });

  test.each<[string, Poll[]]>([
    [
      'a later seal',
      [
        [65, 'SAS', 'unknown'],
        [70, 'SAS', lockedOut],
        [120, 'EEE'],
      ],
    ],
    ['its tenth second', [[70, 'SSS']]],
  ])('an election leaves that mention for %s', (_, polls) => {
    const electing = after([flaps[0], [60, 'SSS'], [62, 'SSS']]);
    expect(electing).toMatchObject({ fault: { cause }, incidents: [{ worst: 'warning', entries: [] }] });
    expect(mentions(after(polls, undefined, electing))).toHaveLength(1);
  });
});

test('an outage doesn’t take its start from an earlier fault of the bot’s policy', () => {
  const since = new Date(start + 50_000).toISOString();
  const state = after([
    [0, 'ASS', { ...failing, cause: 'policy-denied' }],
    [60, 'ASS', { ...failing, since }],
  ]);
  expect(state.fault?.since).toBe(since);
});

describe('with auto-unseal', () => {
  const key = 'transit key';

  test('a rolling restart opens no incident', () => {
    const polls: Poll[] = [
      [0, 'ASS'],
      [1, 'ASU'],
      [80, 'ASE'],
      [85, 'AUS'],
      [170, 'ASS'],
      [171, 'USS'],
      [190, 'UAS'],
      [250, 'SAS'],
    ];
    expect(after(polls, key).incidents).toEqual([]);
  });

  test.each<[string, Poll[]]>([
    [
      'a node that doesn’t return',
      [
        [0, 'ASU'],
        [91, 'ASU'],
      ],
    ],
    [
      'a node that keeps restarting',
      [
        [0, 'ASU'],
        [50, 'ASE'],
        [51, 'ASU'],
        [91, 'ASU'],
      ],
    ],
    [
      'a node that stays sealed',
      [
        [0, 'ASE'],
        [16, 'ASE'],
      ],
    ],
    ['a sealed majority, at once', [[0, 'SEE']]],
    [
      'half a minute without a leader',
      [
        [0, 'UUU'],
        [30, 'UUU'],
      ],
    ],
  ])('%s opens one', (_, polls) => {
    expect(after(polls, key).incidents).toHaveLength(1);
  });
});
