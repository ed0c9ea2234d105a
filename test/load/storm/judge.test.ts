import { describe, expect, test } from 'vitest';
import type { StoredMessage } from '../../../playground/slack/shapes.ts';
import type { Evidence, Pull } from './evidence.ts';
import { judge } from './judge.ts';

const value = 'f3b1c0de5a7e4911';

/**
 * A correct rotation: requested at 10, written at 20, synced at 30, restarted at 40, ready at 45, reported at
 * 50.
 */
const good: Evidence = {
  apps: [
    {
      name: 'media/app',
      key: 'key',
      secrets: ['media/app-secret'],
      isRestarted: true,
      command: 'rotate',
    },
  ],
  asked: [{ by: 'U1', what: 'rotate', names: ['media/app'], at: 10, firstAt: 10, seen: 'acknowledged' }],
  messages: [card('✅ Rotated “key” in media/app. Version 2 is live in media/app-secret.')],
  received: [written('11111111', value)],
  versions: [
    { path: 'media/app', version: 1, state: 'live', data: { key: 'the first of all values' } },
    { path: 'media/app', version: 2, state: 'live', data: { key: value } },
  ],
  delivered: [{ at: 30, secret: 'media/app-secret', key: 'key', value }],
  restarts: [{ at: 40, workload: 'media/app', readyAt: 45 }],
  passwords: [],
  pulls: [],
  branches: ['main'],
  leases: [{ name: 'op-1', text: '{"phase":"closed"}' }],
  externalSecrets: ['media/app'],
  toleranceMs: 0,
  logs: [],
  crashes: [],
};

function card(title: string, more: Partial<StoredMessage> = {}): StoredMessage {
  const blocks = [{ type: 'context', elements: [{ type: 'mrkdwn', text: 'Request 11111111' }] }];
  return {
    ts: title,
    channel: 'C1',
    author: 'bot',
    deleted: false,
    versions: [
      { text: '🔄 Rotating', blocks, at: 15 },
      { text: title, blocks, at: 50 },
    ],
    ...more,
  };
}

function written(requestId: string, key: string): Evidence['received'][number] {
  return {
    at: 20,
    server: 'vault',
    method: 'PATCH',
    url: '/v1/kv/data/media/app',
    headers: { 'x-chatelaine-request': requestId },
    body: JSON.stringify({ options: { cas: 1 }, data: { key } }),
  };
}

test('accepts a rotation that matches its message', () => {
  expect(judge(good)).toEqual([]);
});

test('counts a reply that arrives after the next request, but only for one request', () => {
  const [first] = good.asked;
  const asked = [first!, { ...first!, at: 12 }];
  const late = card('🔴 media/app was not rotated', {
    onlyFor: 'U1',
    versions: [{ text: '🔴 No', blocks: [], at: 90 }],
  });
  expect(judge({ ...good, asked, messages: [...good.messages, late] })).toEqual([]);
  expect(judge({ ...good, asked }).map(({ what }) => what)).toEqual([
    'nobody was told how the rotation of media/app ended',
  ]);
});

test('a notice about an unsaved request only answers the request that it follows', () => {
  const lost = { ...good.asked[0]!, names: ['media/other'], at: 100 };
  const versions = [
    { text: '🔄 Saving the request. Only send it again if no result follows.', blocks: [], at: 1100 },
  ];
  const messages = [...good.messages, card('notice', { onlyFor: lost.by, versions })];
  expect(judge({ ...good, asked: [...good.asked, lost], messages })).toEqual([]);
  expect(judge({ ...good, asked: [...good.asked, { ...lost, at: -9000 }], messages })).toHaveLength(1);
});

function proposed(title: string, state: Pull['state']): Partial<Evidence> {
  return {
    messages: [card(`${title} https://git.example.org/home/ops/pull/7`)],
    pulls: [{ number: 7, title: 'Add the secret media/new', branch: 'chatelaine/new', state }],
  };
}

function restarted(at: number, readyAt: number | undefined) {
  return { restarts: [{ at, workload: 'media/app', readyAt }] };
}

const third = { path: 'media/app', version: 3, state: 'live', data: { key: 'yet another value' } } as const;

test.each<[string, Partial<Evidence>, string]>([
  ['a request without an answer', { messages: [] }, 'nobody was told how the rotation of media/app ended'],
  ['a card at work for ever', { messages: [...good.messages, card('🔄 Rotating')] }, 'says for ever'],
  [
    'two cards that differ',
    { messages: [...good.messages, card('🟠 Something else')] },
    'one request has 2 cards',
  ],
  [
    'two versions of one request',
    {
      versions: [...good.versions, third],
      received: [...good.received, written('11111111', third.data.key)],
    },
    'wrote 2 versions',
  ],
  [
    'a change that the card denies',
    { messages: [card('🔴 “key” in media/app was not rotated')] },
    'a card says that nothing changed',
  ],
  [
    'a change on a red card, whatever its words',
    { messages: [card('🔴 media/app')] },
    'says that nothing changed',
  ],
  ['green for another’s version', { received: [written('22222222', value)] }, 'wrote no such version'],
  ['green with the wrong version', { messages: [card('✅ media/app v3')] }, 'wrote no such version'],
  [
    'green before it was delivered',
    { delivered: [{ ...good.delivered[0]!, at: 60 }] },
    'media/app-secret did not have the value',
  ],
  [
    'a warning that claims a delivery',
    { messages: [card('🟠 media/app. Synced v2')], delivered: [] },
    'says that v2 is live',
  ],
  ['green after a restart that came before the sync', restarted(25, 28), 'its pods did not have'],
  ['green while the rollout hangs', restarted(40, undefined), 'its pods did not have'],
  ['green before the rollout is complete', restarted(40, 60), 'its pods did not have'],
  ['an app that fell behind', { versions: [...good.versions, third] }, 'went on without v3'],
  [
    'a card that waits for what was closed',
    proposed('⏳ waiting for approval', 'closed'),
    'still waits for #7',
  ],
  [
    'a merge that the card denies',
    proposed('It was closed without being merged', 'merged'),
    'that #7 was closed',
  ],
  [
    'a green proposal without a value',
    proposed('✅ media/new has been created', 'merged'),
    'is green for #7',
  ],
  ['a lock', { leases: [{ name: 'lock-1', text: '{}' }] }, 'the Lease lock-1 was left behind'],
  ['open work', { leases: [{ name: 'op-1', text: '{"phase":"working"}' }] }, 'the Lease op-1 was left'],
  ['a branch', { branches: ['main', 'chatelaine/new'] }, 'the branch chatelaine/new was left behind'],
  ['a value in a log', { logs: [`{"reason":"${value}"}`] }, 'key of media/app v2 was found in log'],
  ['a replica that crashed', { crashes: ['out of memory'] }, 'a replica ended by itself'],
])('detects %s', (_what, wrong, words) => {
  expect(judge({ ...good, ...wrong }).map(({ what }) => what)).toContainEqual(expect.stringContaining(words));
});

const [app] = good.apps;
const [asked] = good.asked;
const [first, second] = good.versions;

function findings(evidence) {
  return [...new Set(judge(evidence).map(({ what }) => what))];
}

function call(at: number, url: string, body = {}) {
  return { ...written('11111111', ''), at, method: 'POST', url, body: JSON.stringify(body) };
}

test('allows a result to follow a red message about an unknown outcome', () => {
  const messages = [card('🔴 The request may still have been accepted'), ...good.messages];
  expect(findings({ ...good, messages })).toEqual([]);
});

test('an app that mounts its Secret needs no restart', () => {
  expect(findings({ ...good, apps: [{ ...app, isRestarted: false }], restarts: [] })).toEqual([]);
});

describe('a batch', () => {
  const other = 'a0b1c2d3e4f56789';
  const otherWrite = { ...written('11111111', other), at: 46, url: '/v1/kv/data/media/other' };
  const batch = {
    ...good,
    apps: [
      { ...app, command: 'batch' },
      { ...app, command: 'batch', name: 'media/other', secrets: ['media/other-secret'] },
    ],
    asked: [{ ...asked, what: 'batch', names: ['media/app', 'media/other'] }],
    messages: [card('✅ media/app media/other')],
    received: [...good.received, otherWrite],
    versions: [...good.versions, { ...second, path: 'media/other', data: { key: other } }],
    delivered: [...good.delivered, { at: 47, secret: 'media/other-secret', key: 'key', value: other }],
    restarts: [...good.restarts, { at: 48, workload: 'media/other', readyAt: 49 }],
  };
  const byOther = { ...otherWrite, headers: { 'x-chatelaine-request': '22222222' } };

  test.each([
    ['that reached every app is accepted', {}, []],
    ['may count what another request rotated meanwhile', { received: [...good.received, byOther] }, []],
    [
      'may not count an older rotation',
      { received: [...good.received, { ...byOther, at: 5 }] },
      ['a card is green for media/other, but its request wrote no such version'],
    ],
    [
      'is not green while one app has the old value',
      { restarts: good.restarts },
      ['a card is green for media/other, but its pods did not have the value'],
    ],
    [
      'stops at a broken app',
      { messages: [card('🟠 media/app media/other')], restarts: batch.restarts.slice(1) },
      ['a batch went on to media/other before the pods of media/app had v2'],
    ],
    [
      'names everything that it wrote',
      { messages: [card('🔴 media/app')] },
      ['a card leaves out a secret, and its request wrote media/other'],
    ],
  ])('%s', (_title, change, expected) => {
    expect(findings({ ...batch, ...change })).toEqual(expected);
  });
});

describe('after a leak', () => {
  const deletedAt = (at: number) => ({
    received: [...good.received, call(at, '/v1/kv/delete/media/app', { versions: [1] })],
  });
  const leak = {
    ...good,
    apps: [{ ...app, command: 'leaked' }],
    versions: [{ ...first, state: 'deleted' }, second],
    ...deletedAt(47),
  };

  test.each([
    ['a deletion after the rollout is accepted', {}, []],
    [
      'a deletion during the rollout is found',
      deletedAt(42),
      ['v1 of media/app was deleted while its pods had it'],
    ],
    [
      'green with a readable old version is found',
      { versions: good.versions },
      ['a card is green for media/app, but the leaked v1 is still readable'],
    ],
  ])('%s', (_title, change, expected) => {
    expect(findings({ ...leak, ...change })).toEqual(expected);
  });
});

describe('a green undo', () => {
  const message = card('✅ media/app');
  const waiting = { text: '⏳ bao kv rollback -mount=kv -version=1 media/app', blocks: [], at: 15 };
  const undo = {
    ...good,
    apps: [{ ...app, command: 'undo' }],
    asked: [{ ...asked, what: 'undo' }],
    messages: [{ ...message, versions: message.versions.with(0, waiting) }],
    received: [],
    versions: [...good.versions, { ...first, version: 3, isRollback: true }],
    delivered: [{ ...good.delivered[0], value: first.data.key }],
  };

  test.each([
    ['is accepted if the pods have the restored value', {}, []],
    [
      'is found if another value was delivered',
      { delivered: good.delivered },
      ['a card is green for media/app, but media/app-secret did not have the value'],
    ],
    [
      'is found if the pods had the value only before the request',
      { restarts: [] },
      ['a card is green for media/app, but its pods did not have the value'],
    ],
  ])('%s', (_title, change, expected) => {
    expect(findings({ ...undo, ...change })).toEqual(expected);
  });
});

describe('a database password', () => {
  const passwords = [{ at: 22, app: 'media/app', value }];
  const operator = { ...good, apps: [{ ...app, database: 'operator' }], passwords };
  const role = {
    ...good,
    apps: [{ ...app, database: 'static-role' }],
    messages: [card('✅ media/app')],
    received: [call(20, '/v1/database/rotate-role/app')],
    versions: [],
    passwords,
  };

  test.each([
    ['that an operator has set is accepted', operator, []],
    [
      'is not green before the database has it',
      { ...operator, passwords: [] },
      ['a card is green for media/app, but its database did not have the password'],
    ],
    ['that Vault has set is accepted', role, []],
    [
      'is not green if Vault set it before the request',
      { ...role, passwords: [{ ...passwords[0], at: 5 }] },
      ['a card is green for media/app, but its request wrote no such version'],
    ],
    [
      'is not green while the pods have the old one',
      { ...role, restarts: [] },
      ['a card is green for media/app, but its pods did not have the value'],
    ],
    [
      'is found in a log',
      { ...role, logs: [value] },
      ['the database password of media/app was found in log'],
    ],
  ])('%s', (_title, evidence, expected) => {
    expect(findings(evidence)).toEqual(expected);
  });
});

describe('with an earlier stage', () => {
  const inStaging = (more: Partial<Evidence> = {}): readonly string[] => {
    const { apps, delivered } = good;
    const staging = { name: 'staging', apps, delivered, ...restarted(32, 35), ...more };
    return judge({ ...good, earlierStages: [staging] }).map(({ what }) => what);
  };
  const outOfOrder = 'media/app was restarted before its pods in staging had the value';

  test('accepts a rotation that reached staging first', () => {
    expect(inStaging()).toEqual([]);
  });

  test('a restart must wait for the rollout in staging', () => {
    expect(inStaging(restarted(32, 42))).toEqual([outOfOrder]);
  });

  test('a green message must also be true in staging', () => {
    expect(inStaging(restarted(32, undefined))).toEqual([
      'in staging, a card is green for media/app, but its pods did not have the value',
      outOfOrder,
    ]);
  });

  test('an app that staging does not run is not expected there', () => {
    expect(inStaging({ apps: [], delivered: [], restarts: [] })).toEqual([]);
  });
});

describe('with the runs of containers', () => {
  const old = {
    workload: 'media/app',
    value: first.data.key,
    startedAt: 0,
    readyAt: 0,
    endedAt: 45,
  };
  const fresh = { workload: 'media/app', value, startedAt: 41, readyAt: 44 };
  const crashed = (endedAt: number, more = {}) => [old, { ...fresh, endedAt, hasCrashed: true, ...more }];
  const lingering = [{ ...old, endedAt: 9_000 }, fresh];
  const [early] = good.messages;
  const green = { ...early, versions: early.versions.with(1, { ...early.versions[1], at: 3_000 }) };
  const corrected = [
    { ...green, versions: [...green.versions, { ...green.versions[1], text: '🔴 media/app', at: 9_000 }] },
  ];
  const red = [card('🔴 media/app')];
  const interrupted = (at: number) => [
    old,
    { ...fresh, endedAt: at, wasInterrupted: true },
    { ...fresh, startedAt: at + 50, readyAt: at + 100 },
  ];
  const marked = (at: number) => [
    ...good.received,
    call(at, '/v1/kv/metadata/media/app', { custom_metadata: { 'chatelaine-proven': 'v2' } }),
  ];
  const leak = {
    apps: [{ ...app, command: 'leaked' }],
    versions: [{ ...first, state: 'deleted' }, second],
    received: [...good.received, call(4_000, '/v1/kv/delete/media/app', { versions: [1] })],
  };
  const unsettled = 'but no container had worked with the value for the settle time';
  const tooEarly = `a card turned green for media/app, ${unsettled}`;

  test.each([
    ['accepts green and a mark after the settle time', { received: marked(4_000) }, []],
    ['finds green before the settle time', { messages: [early] }, [tooEarly]],
    ['finds green before a restarted container has settled', { runs: interrupted(1_500) }, [tooEarly]],
    ['accepts green after an innocent restart', { runs: interrupted(8_000) }, []],
    [
      'finds red after an innocent restart',
      { runs: interrupted(8_000), messages: corrected },
      ['a card says that nothing changed, and its request wrote media/app'],
    ],
    [
      'finds green for a failing app, even if it is corrected',
      { runs: crashed(43, { readyAt: undefined }), messages: corrected },
      [tooEarly],
    ],
    [
      'finds green while an old pod runs',
      { runs: lingering },
      ['a card turned green for media/app, but an old pod was still running'],
    ],
    ['finds green after a crash', { runs: crashed(8_000) }, ['a card stayed green after media/app crashed']],
    [
      'accepts red for a pod that never gets ready',
      { runs: [old, { ...fresh, readyAt: undefined }], messages: red },
      [],
    ],
    ['accepts a correction', { runs: crashed(8_000), messages: corrected }, []],
    [
      'finds red for a working app',
      { messages: corrected },
      ['a card says that nothing changed, and its request wrote media/app'],
    ],
    [
      'finds a mark before the settle time',
      { received: marked(1_000) },
      [`v2 of media/app was marked as verified, ${unsettled}`],
    ],
    ['accepts a deletion after the settle time', leak, []],
    [
      'finds a deletion after a crash',
      { ...leak, runs: crashed(1_000), messages: red },
      [`old versions of media/app were deleted, ${unsettled}`],
    ],
    [
      'finds a deletion while an old pod runs',
      { ...leak, runs: lingering, messages: [card('🟠 media/app')] },
      ['old versions of media/app were deleted, but an old pod was still running'],
    ],
    [
      'finds a restart before the settle time in staging',
      {
        earlierStages: [
          {
            ...good,
            name: 'staging',
            ...restarted(32, 35),
            runs: [{ ...fresh, startedAt: 33, readyAt: 34 }],
          },
        ],
      },
      ['media/app was restarted before its pods in staging had the value'],
    ],
  ])('%s', (_title, change, expected) => {
    expect(findings({ ...good, messages: [green], runs: [old, fresh], ...change })).toEqual(expected);
  });

  /** One request that writes the apps a, b, c and d at these times. Each app then starts with its value. */
  function batchAt(command: string, times: readonly number[], crashing = '') {
    const items = times.map((at, index) => ({
      at,
      name: `media/${'abcd'[index]}`,
      key: `${value}-${index}`,
    }));
    const names = items.map(({ name }) => name);
    return {
      ...good,
      apps: names.map((name) => ({ ...app, name, command, secrets: [`${name}-secret`] })),
      asked: [{ ...asked, what: command, names }],
      messages: [card(`🟠 ${names.join(' ')}`)],
      received: items.map(({ at, name, key }) => ({
        ...written('11111111', key),
        at,
        url: `/v1/kv/data/${name}`,
      })),
      versions: items.map(({ name, key }) => ({ ...second, path: name, data: { key } })),
      delivered: items.map(({ at, name, key }) => ({ at, secret: `${name}-secret`, key: 'key', value: key })),
      restarts: items.map(({ at, name }) => ({ at, workload: name, readyAt: at })),
      runs: items.map(({ at, name, key }) => ({
        ...fresh,
        workload: name,
        value: key,
        startedAt: at,
        readyAt: at,
        ...(name === crashing && { endedAt: at + 1_000, hasCrashed: true }),
      })),
    };
  }

  const waves = [20, 4_000, 4_001, 8_000];
  test.each([
    ['accepts growing waves after a leak', batchAt('leaked', waves), undefined],
    ['finds a wave in an ordinary batch', batchAt('batch', waves), 'media/b to media/c'],
    ['finds a first wave of two', batchAt('leaked', [20, 21]), 'media/a to media/b'],
    ['finds a new wave after a crash', batchAt('leaked', waves, 'media/b'), 'media/b to media/d'],
    [
      'finds a batch that goes on after a crash',
      batchAt('batch', [20, 4_000], 'media/a'),
      'media/a to media/b',
    ],
  ])('%s', (_title, evidence, step) => {
    expect(findings(evidence)).toEqual(
      step === undefined ? [] : [`a batch went on from ${step}, ${unsettled}`],
    );
  });
});

describe('an automatic rollback', () => {
  const old = String(first!.data['key']);
  const copy = { ...first!, version: 3, isRollback: true, restoredAt: 43 };
  const run = { workload: 'media/app' };
  const crashed = { ...run, value, startedAt: 40, endedAt: 41, hasCrashed: true };
  const serving = { ...run, value: old, startedAt: 45, readyAt: 46 };
  const rolledBack: Evidence = {
    ...good,
    workerOutput: '',
    messages: [card('🟠 Undid the rotation of key in media/app, because the new value broke it')],
    versions: [...good.versions, copy],
    delivered: [...good.delivered, { ...good.delivered[0]!, at: 44, value: old }],
    runs: [crashed, serving],
  };

  test('is accepted', () => {
    expect(judge(rolledBack)).toEqual([]);
  });

  const needless = 'the worker wrote v3 of media/app, but the value hadn’t broken the app';
  const working = { ...run, value, startedAt: 40, readyAt: 40, endedAt: 45 };

  test.each<[string, Partial<Evidence>]>([
    ['no failure', { runs: [working, serving] }],
    ['an innocent restart', { runs: [{ ...crashed, hasCrashed: false, wasInterrupted: true }, serving] }],
    ['a crash with another value', { runs: [{ ...crashed, value: old }, working, serving] }],
    ['a crash that came later', { runs: [{ ...working, hasCrashed: true }, serving] }],
    [
      'a reverted restart',
      { runs: [working, serving], restarts: [{ at: 40, workload: 'media/app', isReverted: true }] },
    ],
  ])('is needless with %s', (_what, change) => {
    expect(findings({ ...rolledBack, ...change })).toContain(needless);
  });

  test.each([
    [4_000, false],
    [1_000, true],
  ])('of a pod that is still unready at %i ms is needless: %s', (restoredAt, isNeedless) => {
    const versions = [...good.versions, { ...copy, restoredAt }];
    const runs = [{ ...run, value, startedAt: 40 }];
    expect(findings({ ...rolledBack, versions, runs }).includes(needless)).toBe(isNeedless);
  });

  test.each<[string, Partial<Evidence>]>([
    ['it replaced no rotation', { versions: [...rolledBack.versions, { ...copy, version: 4 }] }],
    ['it isn’t the previous version', { versions: [...good.versions, { ...copy, data: third.data }] }],
    ['the old value had leaked', { apps: [{ ...app!, command: 'leaked' }] }],
    [
      'no card reports it',
      { messages: [card('🔴 Chatelaine didn’t undo the rotation of media/app automatically')] },
    ],
    ['nothing was restored', { versions: good.versions }],
    ['did not have the old value', { delivered: good.delivered }],
    ['did not have the old password', { passwords: [{ at: 35, app: 'media/app', value }] }],
    ['no container worked with the old value', { runs: [crashed] }],
    ['still had the new value', { runs: [crashed, serving, { ...run, value, startedAt: 42 }] }],
    [
      'neither a rollback nor a reason',
      { versions: good.versions, messages: [card('🔴 media/app crashes')] },
    ],
    ['found in the worker’s output', { workerOutput: value }],
  ])('is rejected: %s', (words, wrong) => {
    expect(findings({ ...rolledBack, ...wrong })).toContainEqual(expect.stringContaining(words));
  });
});

describe('the bot’s history', () => {
  const faults = (more: Partial<Evidence>) => judge({ ...good, ...more }).map(({ what }) => what);
  const reported = {
    messages: [card('🔴 The leak in media/app is not resolved yet. The leak is recorded.')],
    received: [{ ...written('11111111', value), method: 'GET' }],
    versions: good.versions.slice(0, 1),
  };

  test('must list a leaked value that is still in use', () => {
    const fault = 'key in v1 of media/app has leaked, but isn’t on the to-do list';
    expect(faults({ ...reported, statuses: { 'media/app': 'up to date' } })).toContain(fault);
    expect(faults({ ...reported, statuses: { 'media/app': 'its value has leaked' } })).not.toContain(fault);
  });

  test('need not list a replaced value, although Vault lists the newest version first', () => {
    const versions = good.versions.toReversed();
    const found = faults({ ...reported, versions, statuses: { 'media/app': 'up to date' } });
    expect(found).not.toContainEqual(expect.stringContaining('to-do list'));
  });

  test('must not let the worker restore a leaked value', () => {
    const versions = [...good.versions, { ...good.versions[0]!, version: 3, restoredAt: 60 }];
    expect(faults({ ...reported, versions })).toContain('v3 of media/app brought back a leaked value of key');
  });

  test('must keep a policy that it confirmed', () => {
    const clerkAnswers = ['✅ media/app is due every 333 days'];
    expect(faults({ clerkAnswers, statuses: { 'media/app': 'every 333 days' } })).toEqual([]);
    expect(faults({ clerkAnswers, statuses: { 'media/app': 'no policy' } })).toEqual([
      'the rotation period in media/app is gone, but 333 days was saved',
    ]);
  });
});
