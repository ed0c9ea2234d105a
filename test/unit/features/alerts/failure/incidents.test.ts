import { describe, expect, test } from 'vitest';
import type { SyncFailure } from '../../../../../src/core/ports/secret-sync.ts';
import { timelineCard } from '../../../../../src/features/alerts/cards.ts';
import { failureCard } from '../../../../../src/features/alerts/failure/cards.ts';
import {
  FailureState,
  initialFailureState,
  updateFailures,
} from '../../../../../src/features/alerts/failure/incidents.ts';
import { renderCard } from '../../../../../src/interfaces/terminal/render-card.ts';
import { removePublishedEntry } from '../../../../../src/workflows/health/incident.ts';
import { objectName } from '../../../../support/fake-cluster.ts';

const minute = 60_000;
const start = Date.parse('2026-11-24T02:14:00.000Z');
const rules = { graceMs: minute, stableMs: 5 * minute };

const causes = {
  renamed: {
    description: 'a required key is missing in Vault',
    fix: 'Check the secret’s status to see which key is missing. Add it in Vault, or correct its name in the ExternalSecret',
  },
  denied: {
    description: 'permission denied',
    fix: 'A Vault admin has to let External Secrets’ role read kv/data/media/app',
  },
  store: {
    description: 'the secret store is not ready',
    fix: 'Look why the store can’t reach or log in to Vault: `/vault doctor`',
  },
  missing: {
    description: 'the target Secret doesn’t exist (creationPolicy: Merge)',
    fix: 'If another tool should create the Secret recyclarr-secret, check that tool. Otherwise, set spec.target.creationPolicy to Owner in the ExternalSecret',
  },
} as const;

/**
 * `media/jellyfin renamed 3` means that it has failed with that cause since three minutes after the
 * start.
 */
function failure(text: string): SyncFailure {
  const [name = '', cause = 'renamed', since = '0'] = text.split(' ');
  const why = causes[cause as keyof typeof causes];
  return {
    ...objectName(name),
    ...why,
    group: cause === 'store' ? 'ClusterSecretStore vault' : why.description,
    bySeal: cause === 'store',
    noSecret: cause === 'missing',
    since: new Date(start + Number(since) * minute).toISOString(),
  };
}

type Look = readonly [minutes: number, failures: readonly string[], sealed?: boolean];

function after(looks: readonly Look[]): FailureState {
  return looks.reduce(
    (state, [minutes, failures, sealed = false]) =>
      updateFailures(
        state,
        {
          at: start + minutes * minute,
          failures: failures.map(failure),
          missing: new Map([['media/jellyfin', ['api-key']]]),
          hasSealIncident: sealed,
        },
        rules,
      ),
    initialFailureState,
  );
}

function shown(state: FailureState, minutes: number): string {
  return state.incidents
    .flatMap((incident) => [
      failureCard(incident, rules),
      ...incident.entries.map((entry) => timelineCard(entry, start + minutes * minute)),
    ])
    .map((card) => renderCard(card, { colours: false, width: 140 }))
    .join('\n');
}

const many = Array.from({ length: 14 }, (_, index) => `media/app-${index} denied`);

describe('failure messages', () => {
  test.each<[string, FailureState, number]>([
    ['failing-one', after([[2, ['media/jellyfin']]]), 3],
    [
      'failing-some',
      after([
        [2, ['media/jellyfin']],
        [4, ['media/jellyfin', 'home/homarr renamed 2']],
        [6, ['home/homarr renamed 2']],
      ]),
      6,
    ],
    ['failing-many', after([[2, many]]), 2],
    ['failing-missing', after([[2, ['home/recyclarr missing']]]), 2],
    [
      'failing-calm',
      after([
        [2, ['media/jellyfin']],
        [12, []],
      ]),
      12,
    ],
    [
      'failing-ended',
      after([
        [2, ['media/jellyfin']],
        [12, []],
        [17, []],
      ]),
      17,
    ],
  ])('%s', async (name, state, at) => {
    await expect(shown(state, at)).toMatchFileSnapshot(`goldens/${name}.txt`);
  });
});

describe('a failure', () => {
  test('is not reported if it is recent or recovers quickly', () => {
    expect(after([[0.9, ['media/jellyfin']]]).incidents).toEqual([]);
    expect(
      after([
        [0.9, ['media/jellyfin']],
        [1.1, []],
      ]).incidents,
    ).toEqual([]);
  });

  test('is reported once per cause, even as the affected ExternalSecrets change', () => {
    const state = after([
      [2, ['media/jellyfin', 'home/homarr denied', 'home/mealie']],
      [3, ['media/jellyfin', 'home/homarr denied', 'home/mealie']],
      [4, ['media/jellyfin', 'home/homarr denied']],
    ]);
    expect(state.incidents.map(({ description, members }) => [description, members.length])).toEqual([
      [causes.renamed.description, 1],
      [causes.denied.description, 1],
    ]);
    expect(state.incidents.map(({ number }) => number)).toEqual([1, 2]);
  });

  test('that changes its cause gets a new alert, and the first turns green only when it syncs', () => {
    const looks: readonly Look[] = [
      [2, ['media/jellyfin']],
      [3, ['media/jellyfin denied']],
      [30, ['media/jellyfin denied']],
    ];
    const state = after(looks);
    expect(state.incidents.map((each) => failureCard(each, rules))).toMatchObject([
      { state: 'warning', title: 'media/jellyfin still can’t be synced, but the error has changed' },
      { state: 'warning', title: 'media/jellyfin can’t be synced' },
    ]);
    expect(state.incidents[0]?.entries).toMatchObject([
      { state: 'warning', title: 'media/jellyfin is now failing with a different error' },
    ]);
    const calm = after([...looks, [31, []], [35, []]]);
    expect(shown(calm, 35)).toMatch(/^✓ No longer failing: media\/jellyfin/);
    expect(calm.incidents[0]?.endedAt).toBeUndefined();
    expect(after([...looks, [31, []], [36, []]]).incidents[0]?.endedAt).toBeDefined();
    const back = after([...looks, [31, ['media/jellyfin']]]);
    expect(shown(back, 31)).toMatch(/^▲ media\/jellyfin can’t be synced/);
  });

  test.each<[string, Look]>([
    ['Vault is sealed', [3, ['media/jellyfin store'], true]],
    ['its new cause is too recent to report', [3, ['media/jellyfin denied 2.9']]],
    ['it failed again between two checks', [3, ['media/jellyfin renamed 2.9']]],
    ['another member has recovered', [3, ['home/homarr denied']]],
  ])('is not shown as recovered when %s', (_when, look) => {
    expect(shown(after([[2, ['media/jellyfin', 'home/homarr']], look]), 3)).not.toContain(
      'No longer failing',
    );
  });

  test('keeps its alert while a seal hides its error', () => {
    const first: Look = [2, ['media/jellyfin']];
    expect(after([first, [3, ['media/jellyfin store'], true]])).toEqual(after([first]));
  });

  test('is shown with its new error', () => {
    const state = after([
      [2, ['media/jellyfin']],
      [3, ['media/jellyfin denied 2.9']],
    ]);
    expect(shown(state, 3)).toContain('media/jellyfin now reports “permission denied”');
  });

  test('is not shown as recovered when it waits for its first value', () => {
    const expected = [failure('media/jellyfin')];
    const seen = { at: start + 3 * minute, failures: [], expected, hasSealIncident: false };
    expect(shown(updateFailures(after([[2, ['media/jellyfin']]]), seen, rules), 3)).not.toContain('✓');
  });

  test('is not shown as recovered when a member that is not stored by name changes its cause', () => {
    const all = Array.from({ length: 200 }, (_, index) => `media/app-${index}`);
    expect(
      shown(
        after([
          [2, [...all, 'media/last']],
          [3, ['media/last denied']],
        ]),
        3,
      ),
    ).not.toContain('✓');
  });

  test('to reach Vault is part of the seal incident, and is reported if it outlasts that incident', () => {
    expect(after([[2, ['media/jellyfin store'], true]]).incidents).toEqual([]);
    expect(after([[2, ['media/jellyfin denied'], true]]).incidents).toHaveLength(1);
    const looks: readonly Look[] = [
      [2, ['media/jellyfin store'], true],
      [9, ['media/jellyfin store'], false],
    ];
    expect(after(looks).incidents).toHaveLength(1);
  });

  test('to reach Vault that was reported before a seal keeps its message until the seal ends', () => {
    const told: Look = [2, ['media/jellyfin store', 'home/homarr store']];
    const before = after([told]);
    const all = ['media/jellyfin store', 'home/homarr store', 'home/mealie store'];
    const meanwhile = after([told, [3, all, true], [20, all, true]]);
    expect(meanwhile).toEqual(before);
    const fixed = after([told, [3, all, true], [20, [], true], [26, [], true]]);
    expect(fixed.incidents[0]?.endedAt).toBeDefined();
    const later = after([told, [3, all, true], [20, all.slice(1)]]);
    expect(later.incidents[0]?.entries.map(({ title }) => title)).toEqual([
      'home/mealie is also failing; media/jellyfin is no longer failing',
    ]);
  });

  test('that recurs during the recovery period is the same incident', () => {
    const state = after([
      [2, ['media/jellyfin']],
      [3, []],
      [6, ['media/jellyfin renamed 4']],
    ]);
    expect(state.incidents).toHaveLength(1);
    expect(state.incidents[0]?.calmSince).toBeUndefined();
    const later = after([
      [2, ['media/jellyfin']],
      [3, []],
      [8, []],
      [20, ['media/jellyfin renamed 18']],
    ]);
    expect(later.incidents.map(({ number }) => number)).toEqual([1, 2]);
  });

  test('that flaps 1,000 times is one incident with a readable thread', () => {
    let state = initialFailureState;
    let entries = 0;
    for (let flap = 0; flap < 1_000; flap += 1) {
      const at = 2 + flap * 4;
      for (const failures of [[failure(`media/jellyfin renamed ${at - 2}`)], []]) {
        const seen = {
          at: start + (at + (failures.length === 0 ? 2 : 0)) * minute,
          failures,
          hasSealIncident: false,
        };
        state = updateFailures(state, seen, rules);
        for (; (state.incidents[0]?.entries.length ?? 0) > 0; entries += 1)
          state = removePublishedEntry(state, 1);
      }
    }
    expect(state.incidents.map(({ number, changes }) => [number, changes])).toEqual([[1, 1_999]]);
    // The flaps last 66 hours and 40 minutes, with at most nine entries per quarter of an hour.
    expect(entries).toBeLessThanOrEqual(268 * 9);
    expect(FailureState.parse(JSON.parse(JSON.stringify(state)))).toEqual(state);
  });

  test('of ten thousand ExternalSecrets fits in a Lease', () => {
    const all = Array.from({ length: 10_000 }, (_, index) => `media/a-very-long-name-of-an-app-${index}`);
    const state = after([
      [2, all],
      [3, all.slice(1)],
    ]);
    expect(JSON.stringify(state).length).toBeLessThan(60_000);
    expect(shown(state, 3)).toContain('9999 ExternalSecrets can’t be synced');
    expect(FailureState.parse(JSON.parse(JSON.stringify(state)))).toEqual(state);
  });
});

test('an alert asks for the keys of a missing path that is extracted without a template', () => {
  const seen = {
    at: start + 2 * minute,
    failures: [failure('media/jellyfin')],
    missing: new Map([['media/jellyfin', []]]),
    hasSealIncident: false,
  };
  const [incident] = updateFailures(initialFailureState, seen, rules).incidents;
  expect(failureCard(incident, rules).actions[0].command.line).toBe('secret new media/jellyfin');
});

test('an alert that names the version that last synced doesn’t also advise a sync', () => {
  const seen = {
    at: start + 2 * minute,
    failures: [failure('media/jellyfin')],
    waysBack: new Map([['media/jellyfin', { path: 'media/jellyfin', broke: 'sync' as const, version: 2 }]]),
    hasSealIncident: false,
  };
  const text = shown(updateFailures(initialFailureState, seen, rules), 2);
  expect(text).toContain('The last version that synced is v2');
  expect(text).not.toContain('secret sync');
});

test('an alert about a lost value doesn’t offer to generate one', () => {
  const seen = {
    at: start + 2 * minute,
    failures: [failure('media/jellyfin')],
    missing: new Map([['media/jellyfin', 'lost' as const]]),
    hasSealIncident: false,
  };
  const { lines, actions } = failureCard(
    updateFailures(initialFailureState, seen, rules).incidents[0],
    rules,
  );
  expect(lines[0]).toContain('its Secret likely has the last copy');
  expect(actions.map(({ label }) => label)).toEqual(['Status']);
});

test('an incident isn’t dated from an earlier failure that had another cause', () => {
  const check = (state: FailureState, minutes: number, ...failures: string[]): FailureState =>
    updateFailures(
      state,
      { at: start + minutes * minute, failures: failures.map(failure), hasSealIncident: false },
      rules,
    );
  const after = check(check(initialFailureState, 2, 'home/mealie renamed 0'), 30, 'home/mealie denied 0');
  expect(after.incidents.map(({ since }) => (Date.parse(since) - start) / minute)).toEqual([0, 30]);
});
