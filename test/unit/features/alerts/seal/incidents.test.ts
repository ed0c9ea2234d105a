import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Card } from '../../../../../src/core/cards/card.ts';
import type { Replica } from '../../../../../src/core/ports/vault.ts';
import { duplicateCard, vaultStatusAction } from '../../../../../src/features/alerts/cards.ts';
import {
  applyResync,
  type ResyncObservation,
  updateResync,
} from '../../../../../src/features/alerts/resync/progress.ts';
import { sealCard, sealEntryCard } from '../../../../../src/features/alerts/seal/cards.ts';
import { debounceReplicas, emptyPollHistory } from '../../../../../src/features/alerts/seal/debounce.ts';
import { updateSeals } from '../../../../../src/features/alerts/seal/incidents.ts';
import { renderCard } from '../../../../../src/interfaces/terminal/render-card.ts';
import { markPublished, removePublishedEntry } from '../../../../../src/workflows/health/incident.ts';
import { nextRefreshes } from '../../../../../src/workflows/health/next-refreshes.ts';
import {
  findOpenIncident,
  initialSealState,
  SealState,
  type SecretsDue,
} from '../../../../../src/workflows/health/seal-state.ts';
import { externalSecret } from '../../../../support/fake-cluster.ts';

type State = Replica['state'];

const stableMs = 300_000;
const minute = 60_000;
const start = Date.parse('2026-11-24T02:14:00.000Z');
const robin = { id: 'U024BE7LH', name: 'robin', surface: 'slack' } as const;

function replica(name: string, state: State, given = 0): Replica {
  return {
    name,
    address: `http://${name}:8200`,
    state,
    ...(state === 'sealed' ? { unseal: { given, needed: 3, of: 5 } } : {}),
    ...(state === 'unreachable' ? { why: 'refused the connection' } : {}),
  };
}

/** Three nodes, with one letter each: Active, Standby, sEaled, Unreachable, Not initialised. */
function three(letters: string, given = 0): readonly Replica[] {
  const states: Record<string, State> = {
    A: 'active',
    S: 'standby',
    E: 'sealed',
    U: 'unreachable',
    N: 'uninitialised',
  };
  return letters
    .split('')
    .map((letter, index) => replica(`vault-${index}`, states[letter] ?? 'active', given));
}

/**
 * Simulates a night. Each line has the minutes after 02:14, and the state observed at that time.
 */
function night(
  seen: readonly (readonly [minutes: number, letters: string, given?: number])[],
  due?: SecretsDue,
): SealState {
  return seen.reduce(
    (state, [minutes, letters, given]) =>
      updateSeals(
        state,
        {
          at: start + minutes * minute,
          replicas: three(letters, given),
          ...(due === undefined ? {} : { due }),
        },
        { stableMs },
      ),
    initialSealState,
  );
}

/** A night in which another Vault auto-unseals the nodes, one per minute. */
function withTransitKey(seen: readonly string[]): SealState {
  const replicas = (letters: string): readonly Replica[] =>
    three(letters).map((each) => ({
      ...each,
      unseal: undefined,
      unsealKey: each.state === 'unreachable' ? undefined : 'transit key',
    }));
  return seen.reduce(
    (state, letters, minutes) =>
      updateSeals(state, { at: start + minutes * minute, replicas: replicas(letters) }, { stableMs }),
    initialSealState,
  );
}

/** The same night, with the resync results so far. */
function healedAt(state: SealState, minutes: number, seen: Partial<ResyncObservation>): SealState {
  const open = state.incidents[0];
  if (open?.resync === undefined) throw new Error('nothing is being healed');
  const end = { failing: [], failed: [], endedAt: new Date(start + minutes * minute).toISOString() };
  return applyResync(state, open.number, updateResync(open.resync, { ...end, ...seen }));
}

/** All sealed, and unsealed two minutes later. */
const unsealed = night([
  [0, 'EEE'],
  [2, 'ASS'],
]);
const failing = ['media/jellyfin', 'home/homarr', 'home/paperless'];
/** In the middle of the resync: one of three has recovered. */
const inMidst = healedAt(healedAt(unsealed, 2, { failing, endedAt: undefined }), 2, {
  failing: failing.slice(1),
  endedAt: undefined,
});

const addresses = new Map(
  [0, 1, 2].map((each) => [`vault-${each}`, `http://vault-${each}.vault-internal.security.svc:8200`]),
);

function text(card: Card): string {
  return renderCard(card, { colours: false, width: 140 });
}

function shown(state: SealState, minutes: number): string {
  const [incident] = state.incidents;
  if (incident === undefined) throw new Error('there is no incident');
  const options = { mention: [robin], addresses, stableMs };
  const message = text(sealCard(state, incident, options));
  const thread = incident.entries.map((entry) =>
    text(sealEntryCard(entry, state, { ...options, at: start + minutes * minute })),
  );
  return [message, ...thread].join('\n');
}

const due: SecretsDue = {
  next: [{ name: 'media/jellyfin', at: '2026-11-24T02:31:00.000Z' }],
  more: 13,
  past: 2,
};

describe('the incident message', () => {
  test.each<[string, SealState, number]>([
    [
      'one-sealed',
      night(
        [
          [0, 'ASS'],
          [0, 'AES', 0],
          [1, 'AES', 1],
        ],
        due,
      ),
      3,
    ],
    [
      'all-sealed',
      night(
        [
          [0, 'ASS'],
          [0, 'EEE'],
        ],
        due,
      ),
      0,
    ],
    [
      'worse',
      night([
        [0, 'ASS'],
        [0, 'AES'],
        [2, 'EES'],
      ]),
      2,
    ],
    [
      'unreachable',
      night([
        [0, 'ASS'],
        [5, 'SAU'],
        [9, 'SAU'],
      ]),
      9,
    ],
    [
      'electing',
      night([
        [0, 'ASS'],
        [1, 'USS'],
      ]),
      1,
    ],
    ['uninitialised', night([[0, 'NNN']]), 1],
    [
      'unsealed-in-turn',
      night([
        [0, 'EEE'],
        [1, 'SEE', 2],
        [2, 'ASE'],
        [4, 'ASS'],
      ]),
      4,
    ],
    [
      'ended',
      night([
        [0, 'EEE'],
        [2, 'ASE'],
        [4, 'ASS'],
        [9, 'ASS'],
      ]),
      9,
    ],
    [
      'reminders',
      night([
        [0, 'AES'],
        [10, 'AES'],
        [20, 'AES'],
        [40, 'AES', 2],
        [100, 'AES', 2],
      ]),
      101,
    ],
    [
      'stores-first',
      healedAt(unsealed, 2, {
        failing,
        stores: 'ClusterSecretStore vault (InvalidProviderConfig)',
        endedAt: undefined,
      }),
      2,
    ],
    ['healing', inMidst, 2],
    ['healed', healedAt(inMidst, 2.6, {}), 3],
    [
      'not-healed',
      healedAt(inMidst, 4, {
        failing: failing.slice(2),
        failed: [
          {
            name: 'home/paperless',
            why: 'permission denied. A Vault admin has to let External Secrets’ role read kv/data/home/paperless.',
          },
        ],
      }),
      4,
    ],
    ['auto-unseal', withTransitKey(['ASS', 'ESS', 'EES', 'EEU']), 3],
    ['told-late', markPublished(night([[0, 'AES']]), 1, { ts: '1' }, start + 20 * minute), 20],
  ])('%s', async (name, state, at) => {
    await expect(shown(state, at)).toMatchFileSnapshot(`goldens/${name}.txt`);
  });

  test.each(['EEE', 'AES', 'AEU'])('starts with the unseal command for %s', (letters) => {
    expect(shown(night([[0, letters]]), 0).split('\n')[1]).toMatch(/^ *kubectl exec .* operator unseal$/);
  });

  test('has the impact of a seal, and the note about restored volumes, only in its details', () => {
    const state = night([[0, 'EEE']]);
    const options = { mention: [robin], addresses: new Map(), stableMs };
    const { lines, details } = sealCard(state, state.incidents[0], options);
    expect(lines).toHaveLength(2);
    expect(JSON.stringify(details)).toMatch(/just restored.*Running apps keep/);
  });

  test('is neither green nor orange if the incident ends before its resync does', () => {
    const state = updateSeals(inMidst, { at: start + 60 * minute, replicas: three('ASS') }, { stableMs });
    expect(shown(state, 60)).toContain('· Vault has recovered, but the resync didn’t finish');
  });

  test('refers to the message that continues the incident', async () => {
    const [incident] = night([[0, 'AES']]).incidents;
    if (incident === undefined) throw new Error('there is no incident');
    await expect(text(duplicateCard(incident, vaultStatusAction))).toMatchFileSnapshot(
      'goldens/elsewhere.txt',
    );
  });
});

describe('an incident', () => {
  test('is not opened while Vault is healthy', () => {
    expect(
      night([
        [0, 'ASS'],
        [1, 'SAS'],
      ]).incidents,
    ).toEqual([]);
  });

  test('covers 1,000 flaps in one night, with a readable thread', () => {
    let state = initialSealState;
    let entries = 0;
    const numbers = new Set<number>();
    for (let flap = 0; flap < 1_000; flap += 1) {
      for (const letters of ['EEE', 'ASS']) {
        const at = start + flap * 30_000 + (letters === 'ASS' ? 15_000 : 0);
        state = updateSeals(state, { at, replicas: three(letters) }, { stableMs });
        for (const { number } of state.incidents) numbers.add(number);
        for (; (findOpenIncident(state)?.entries.length ?? 0) > 0; entries += 1)
          state = removePublishedEntry(state, 1);
      }
    }
    expect([...numbers]).toEqual([1]);
    // The flaps last 8 hours and 20 minutes, with at most nine entries per quarter of an hour, plus
    // the mentions.
    expect(entries).toBeLessThan(34 * 9 + 20);
    expect(state.incidents[0]?.changes).toBe(1_999);
    state = healedAt(state, 501, {});
    state = updateSeals(
      state,
      { at: start + 1_000 * 30_000 + stableMs, replicas: three('ASS') },
      { stableMs },
    );
    expect(findOpenIncident(state)).toBeUndefined();
  });

  const flaps = (times: number) =>
    Array.from({ length: times }, (_, at) => [[2 * at, 'EEE'] as const, [2 * at + 1, 'ASS'] as const]).flat();

  const threadOf = ({ incidents }: SealState) =>
    incidents[0].entries.map(({ state, mention }) => (mention ? 'mention' : state));

  const colourOf = (state: SealState) =>
    sealCard(state, state.incidents[0], { mention: [], stableMs, addresses: new Map() }).state;

  test('mentions people again after an all-clear, and gives them another', () => {
    expect(threadOf(night(flaps(2)))).toEqual(['success', 'mention', 'success']);
  });

  test('also does that in a thread that is muted, and if the nodes are sealed one by one', () => {
    const steps = ['EEE', 'EES', 'AES', 'ASS', 'AES', 'ASS', 'AES', 'ASS', 'AES', 'ASS', 'AES', 'EEE', 'ASS'];
    const state = night(steps.map((letters, at) => [at / 10, letters] as const));
    expect(state.incidents[0].suppressed).toBeGreaterThan(0);
    expect(threadOf(state).slice(-2)).toEqual(['mention', 'success']);
  });

  test('gets no all-clear in a loop, and so mentions nobody, until Vault stays up', () => {
    const looping = healedAt(night(flaps(5)), 9, {});
    expect(threadOf(looping).filter((each) => each === 'mention')).toHaveLength(2);
    expect(threadOf(looping).slice(3)).not.toContain('success');
    expect(colourOf(looping)).toBe('warning');
    const ended = updateSeals(looping, { at: start + 14 * minute, replicas: three('ASS') }, { stableMs });
    expect(threadOf(ended).at(-1)).toBe('success');
    expect(colourOf(ended)).toBe('success');
  });

  test('mentions people once when it becomes an emergency, not at every flap', () => {
    const later = night([
      [0, 'AES'],
      [1, 'EEE'],
      [2, 'AES'],
      [3, 'EEE'],
    ]);
    expect(later.incidents[0]?.entries.filter(({ mention }) => mention)).toHaveLength(1);
  });

  test('opens as an emergency once unsealed nodes have had no leader for longer than an election takes', () => {
    const at = (seconds: number, letters: string, state: SealState): SealState =>
      updateSeals(state, { at: start + seconds * 1000, replicas: three(letters) }, { stableMs });
    let state = at(1.5, 'SSS', at(0, 'ASS', initialSealState));
    expect(state.incidents).toEqual([]);
    state = at(30, 'SSS', state);
    expect(state.incidents).toEqual([]);
    state = at(32, 'SSS', state);
    expect(findOpenIncident(state)).toMatchObject({ severity: 'emergency', number: 1 });
  });

  test('is an emergency once Vault has had no leader for a while, whatever came before', () => {
    const shapes = ['ASS', 'ASU', 'ASE', 'SSS', 'SSU', 'UUU', 'EEE'];
    for (const earlier of shapes.flatMap((first) => shapes.map((second) => [first, second]))) {
      const state = [...earlier, 'SSS', 'SSS', 'SSS'].reduce((before, letters, index) => {
        const evidence = letters.includes('A') ? 'working' : 'unknown';
        const seen = { at: start + index * 20_000, replicas: three(letters), evidence } as const;
        return updateSeals(before, seen, { stableMs });
      }, initialSealState);
      expect([earlier, findOpenIncident(state)?.severity]).toEqual([earlier, 'emergency']);
    }
  });

  test('keeps recovering if one poll runs in the middle of a leader change', () => {
    const state = night([
      [0, 'ASE'],
      [1, 'ASS'],
      [2, 'SSS'],
    ]);
    expect(findOpenIncident(state)?.calmSince).toBe(new Date(start + minute).toISOString());
  });

  test('doesn’t begin to recover with a poll that finds no leader', () => {
    const state = night([
      [0, 'ASE'],
      [1, 'SSS'],
    ]);
    expect(findOpenIncident(state)).not.toHaveProperty('calmSince');
  });

  test('follows the current clock if it was set back, or if another machine’s clock is behind', () => {
    const back = -60;
    const at = (minutes: number, letters: string, state: SealState): SealState =>
      updateSeals(state, { at: start + minutes * minute, replicas: three(letters) }, { stableMs });
    const leaderless = at(0.05, 'SSS', at(0, 'SSS', initialSealState));
    expect(findOpenIncident(at(back + 0.6, 'SSS', at(back, 'SSS', leaderless)))?.severity).toBe('emergency');
    const sealed = at(0, 'EAS', initialSealState);
    const reminded = at(back + 10, 'EAS', at(back, 'EAS', sealed));
    expect(findOpenIncident(reminded)?.reminders).toBe(1);
    const calm = healedAt(at(1, 'SAS', sealed), 1, {});
    expect(findOpenIncident(at(back + 5, 'SAS', at(back, 'SAS', calm)))).toBeUndefined();
  });

  test('starts a resync when Vault recovers, aborts it at the next seal, and restarts it afterwards', () => {
    const at = (minutes: number, letters: string, state: SealState): SealState =>
      updateSeals(state, { at: start + minutes * minute, replicas: three(letters) }, { stableMs });
    const sealed = at(1, 'EEE', at(0, 'ASS', initialSealState));
    expect(findOpenIncident(sealed)?.resync).toBeUndefined();
    const served = at(2, 'ASE', sealed);
    expect(findOpenIncident(served)?.resync?.since).toBe(new Date(start + 2 * minute).toISOString());
    const again = at(3, 'EEE', served);
    expect(findOpenIncident(again)?.resync).toBeUndefined();
    const late = findOpenIncident(served)?.resync;
    if (late === undefined) throw new Error('nothing is being healed');
    expect(applyResync(again, 1, late)).toEqual(again);
    const last = at(4, 'ASS', again);
    expect(findOpenIncident(last)?.resync?.since).toBe(new Date(start + 4 * minute).toISOString());
    expect(applyResync(last, 1, { ...late, total: 7 })).toEqual(last);
  });

  test('stays open until its resync ends, but not forever', () => {
    const at = (minutes: number, state: SealState): SealState =>
      updateSeals(state, { at: start + minutes * minute, replicas: three('ASS') }, { stableMs });
    expect(findOpenIncident(at(10, unsealed))).toBeDefined();
    expect(findOpenIncident(at(10, healedAt(unsealed, 3, {})))).toBeUndefined();
    expect(findOpenIncident(at(30, unsealed))).toBeUndefined();
  });

  test('is always stored as plain data', async () => {
    const letters = fc.stringMatching(/^[ASEUN]{3}$/);
    const steps = fc.array(fc.tuple(fc.integer({ min: 0, max: 3_600_000 }), letters), { maxLength: 60 });
    await fc.assert(
      fc.property(steps, (all) => {
        let at = start;
        let state = initialSealState;
        for (const [pause, each] of all) {
          at += pause;
          const before = findOpenIncident(state);
          state = updateSeals(state, { at, replicas: three(each) }, { stableMs });
          expect(SealState.parse(JSON.parse(JSON.stringify(state)))).toEqual(state);
          const bad = /[EUN]/.test(each);
          expect(findOpenIncident(state) === undefined && bad).toBe(false);
          const after = findOpenIncident(state);
          if (before !== undefined && bad && after !== undefined) expect(after.number).toBe(before.number);
          if (after !== undefined) text(sealCard(state, after, { mention: [], addresses, stableMs }));
        }
      }),
      { numRuns: 200 },
    );
  });
});

describe('an observation', () => {
  const timing = { sentAt: 0, endedAt: 0, confirmMs: 15_000 };
  const look = (polls: readonly string[]): string => {
    let history = emptyPollHistory;
    let last = '';
    for (const poll of polls) {
      const settled = debounceReplicas(history, three(poll), timing);
      history = settled.history;
      last =
        settled.replicas.map(({ state }) => state.charAt(0)).join('') +
        '?'.repeat(settled.unconfirmed.length);
    }
    return last;
  };

  test.each<[readonly string[], string]>([
    [['ASS', 'AUS'], 'ass'],
    [['ASS', 'AUS', 'ASS'], 'ass'],
    [['ASS', 'AUS', 'AUS'], 'aus'],
    [['AUS'], 'as?'],
    [['AUS', 'AUS'], 'aus'],
    [['ASS', 'AUS', 'ASS', 'AUS'], 'ass'],
  ])('%j gives %s', (polls, expected) => {
    expect(look(polls)).toBe(expected);
  });

  test('of a sealed node takes effect immediately', () => {
    const { history } = debounceReplicas(emptyPollHistory, three('ASS'), timing);
    expect(debounceReplicas(history, three('AES'), timing).replicas[1]?.state).toBe('sealed');
  });

  test('that is unconfirmed when another leader takes over changes nothing', () => {
    const before = night([
      [0, 'ASU'],
      [1, 'ASU'],
    ]);
    const { replicas: settled, unconfirmed } = debounceReplicas(emptyPollHistory, three('ASU'), timing);
    const after = updateSeals(
      before,
      { at: start + 2 * minute, replicas: settled, unconfirmed },
      { stableMs },
    );
    expect(after).toEqual(before);
  });
});

test('still reports a seal if the interval is extremely long', () => {
  const secret = externalSecret('media/a', ['media/a#key'], { refreshInterval: '9999999999h' });
  expect(nextRefreshes([secret], start)).toEqual({ next: [], more: 0, past: 0 });
});

test('a state with a long node name survives a round trip', () => {
  const long = replica(`vault.${'a'.repeat(60)}.example.org`, 'sealed');
  const state = updateSeals(initialSealState, { at: start, replicas: [long] }, { stableMs });
  expect(SealState.parse(JSON.parse(JSON.stringify(state)))).toEqual(state);
});

test('finds the ExternalSecrets that are due next by their refresh time', () => {
  const at = (name: string, refreshInterval: string, minutesAgo: number) =>
    externalSecret(name, [`${name}#key`], {
      refreshInterval,
      refreshTime: new Date(start - minutesAgo * minute).toISOString(),
    });
  const secrets = [
    at('media/b', '1h', 30),
    at('media/a', '1h0m0s', 50),
    at('media/c', '90m', 40),
    at('media/d', '1h', 5),
    at('media/late', '1h', 90),
    at('media/never', '0', 90),
    at('media/far', '24h', 0),
    externalSecret('media/once', ['media/once#key'], { refreshPolicy: 'CreatedOnce' }),
  ];
  expect(nextRefreshes(secrets, start)).toEqual({
    next: [
      { name: 'media/a', at: '2026-11-24T02:24:00.000Z' },
      { name: 'media/b', at: '2026-11-24T02:44:00.000Z' },
      { name: 'media/c', at: '2026-11-24T03:04:00.000Z' },
    ],
    more: 1,
    past: 1,
  });
});

test('a node that fails just after a recovery has its own start time, in whichever state it is', () => {
  const state = night([
    [0, 'AES'],
    [2, 'ASS'],
    [4, 'ASU'],
    [5, 'ASE'],
  ]);
  expect(state.incidents).toHaveLength(1);
  expect(shown(state, 5)).toContain('The problem began 2026-11-24T02:18:00.000Z');
});
