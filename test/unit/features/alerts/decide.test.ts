import { expect, test } from 'vitest';
import { decideFailures, decideSync } from '../../../../src/features/alerts/decide.ts';
import { objectName } from '../../../support/fake-cluster.ts';

const at = Date.parse('2026-11-24T12:00:00Z');
const since = new Date(at - 60_000).toISOString();
const none = { last: 0, incidents: [] };
const web = objectName('media/web');
const failure = {
  ...web,
  group: 'ClusterSecretStore vault',
  description: 'it fails',
  bySeal: true,
  noSecret: false,
};

const storeProblem = (method) => ({
  code: 'store-not-ready',
  store: { kind: 'ClusterSecretStore', name: 'vault' },
  login: { method },
});

const vaults = {
  healthy: {},
  'not polled yet': undefined,
  'without a leader': { state: { leaderlessSince: since } },
  'failing, but not reported yet': { isFailing: true },
  'with a sealed standby': { state: { incidents: [{ severity: 'warning', worst: 'warning' }] } },
  resyncing: { state: { incidents: [{ severity: 'warning', worst: 'emergency', resync: {} }] } },
  resynced: {
    state: { incidents: [{ severity: 'warning', worst: 'emergency', resync: { endedAt: since } }] },
  },
  'refusing logins': { state: { fault: { cause: 'login-refused' } } },
  'refusing the bot’s token': { state: { fault: { cause: 'token-refused' } } },
  'refusing the token that its resync needs': {
    state: { fault: { cause: 'token-refused' }, incidents: [{ worst: 'emergency', resync: {} }] },
  },
};

function chainWith(name) {
  const vault = vaults[name];
  const known = vault && [['main', { isFailing: false, ...vault, state: { ...none, ...vault.state } }]];
  return { vaults: new Map(known), sync: none, mounts: new Map() };
}

function syncCheck(problems, lastRefresh = 0) {
  const health = [
    { outages: problems.map((problem) => ({ problem, secrets: [web] })), lastRefresh, expectsRefresh: true },
  ];
  return [{ id: 'kv', vault: 'main', caches: { problems: [] }, health, stores: [] }];
}

test.each([
  ['healthy', 'kubernetes', ['store']],
  ['healthy', undefined, ['ExternalSecret']],
  ['with a sealed standby', undefined, ['ExternalSecret']],
  ['resyncing', undefined, []],
  ['resynced', undefined, ['ExternalSecret']],
  ['not polled yet', 'token', []],
  ['without a leader', 'token', []],
  ['without a leader', undefined, []],
  ['failing, but not reported yet', 'token', []],
  ['refusing logins', 'kubernetes', []],
  ['refusing logins', 'token', ['store']],
  ['refusing the token that its resync needs', undefined, ['ExternalSecret']],
  ['refusing the bot’s token', 'kubernetes', ['store']],
])('with Vault %s and a broken store login of %s, the further alerts are %j', (vault, method, expected) => {
  const syncProblems = method === undefined ? [] : [storeProblem(method)];
  const [sample, rules] = [
    { state: none, at },
    { graceMs: 0, stableMs: 0 },
  ];
  const failures = { vault: 'main', failures: [failure], expected: [], syncProblems, unreachable: [] };
  const opened = {
    store: decideSync({ ...sample, seen: syncCheck(syncProblems) }, rules, chainWith(vault)),
    ExternalSecret: decideFailures({ ...sample, seen: failures }, rules, chainWith(vault)),
  };
  expect(Object.keys(opened).filter((link) => opened[link].state.incidents.length > 0)).toEqual(expected);
});

test.each([
  [5, 0],
  [7, 1],
])(
  'while the bot can’t log in, a failure whose store stays Ready for %i minutes opens %i incidents',
  (minutes, incidents) => {
    const failures = [
      { ...failure, hasReadyStore: true, since: new Date(at - minutes * 60_000).toISOString() },
    ];
    const seen = { vault: 'main', failures, expected: [], syncProblems: [], unreachable: [] };
    const { state } = decideFailures({ state: none, at, seen }, { graceMs: 0 }, chainWith('refusing logins'));
    expect(state.incidents).toHaveLength(incidents);
  },
);

test('the alert about a deleted controller stays open for a pod that has never seen it', () => {
  const deleted = { code: 'controller-down', deployment: { ...web, isScaledDown: true, isDeleted: true } };
  const { state } = [[deleted], []].reduce(
    (before, problems) =>
      decideSync({ ...before, seen: syncCheck(problems), at }, { graceMs: 0 }, chainWith('healthy')),
    { state: none },
  );
  expect(state.incidents).toHaveLength(1);
  expect(state.incidents[0].unprovenSince).toBeUndefined();
});

test.each([
  ['a short gap doesn’t restart the wait', [true, false, true, true], 1],
  ['a long gap does', [true, false, false, true], 0],
])('if a link works for a moment, %s', (_, broken, incidents) => {
  const rules = { graceMs: 3_000, stableMs: 0 };
  const { state } = broken.reduce(
    (before, isBroken, seconds) => {
      const seen = syncCheck(isBroken ? [storeProblem('token')] : []);
      return decideSync({ ...before, seen, at: at + seconds * 1_000 }, rules, chainWith('healthy'));
    },
    { state: none },
  );
  expect(state.incidents).toHaveLength(incidents);
});

test.each([
  [false, 1],
  [true, 0],
])('with isApiServerDown %s, broken watches open %i incidents', (isApiServerDown, incidents) => {
  const seen = [{ id: 'kv', vault: 'main', caches: { problems: ['no answer'] }, health: [], stores: [] }];
  const chain = { ...chainWith('healthy'), isApiServerDown };
  const { state } = decideSync({ state: none, seen, at }, { graceMs: 0, stableMs: 0 }, chain);
  expect(state.incidents).toHaveLength(incidents);
});

// Each check has its time, the controller's state, and the time of the latest refresh. The times are in seconds.
test.each([
  ['counts just before the controller is available', '10 down 9, 20 down 9, 30 up 9', true],
  ['doesn’t count while the old pod may be stopping', '0 down -1, 10 down 9, 20 up 9', false],
  ['counts while the controller catches up', '0 stuck -99, 10 stuck 9, 20 up 9', true],
  [
    'doesn’t count if the controller then got stuck again',
    '0 stuck -99, 10 stuck 9, 50 stuck 9, 60 up 9',
    false,
  ],
  ['doesn’t count until the controller is available', '10 down 9, 20 down 9', false],
  ['doesn’t count from before the alert', '10 down -1, 20 up -1', false],
  ['doesn’t count if the controller then stayed down', '10 down 9, 40 down 9, 50 up 9', false],
  ['doesn’t count while the controller is scaled down', '10 off 9, 20 up 9', false],
  ['doesn’t count for a second all-clear', '10 up 9, 20 down 9, 30 up 9', false],
  ['doesn’t count if its pod then crashed', '10 up -1, 20 down 15, 30 up 15', false],
  ['doesn’t count if its pod was stuck, and then stopped', '10 stuck -1, 20 down 15, 30 up 15', false],
])('a refresh %s', (_, checks, isClear) => {
  const problems = {
    up: [],
    stuck: [{ code: 'overdue' }],
    down: [{ code: 'controller-down', deployment: { ...web, isScaledDown: false } }],
    off: [{ code: 'controller-down', deployment: { ...web, isScaledDown: true } }],
  };
  const rules = { graceMs: 0, stableMs: 300_000 };
  const { state } = [
    ...(checks.startsWith('0') ? [] : ['-60 off -61', '0 off -1']),
    ...checks.split(', '),
  ].reduce(
    (before, check) => {
      const [seconds, controller, refreshed] = check.split(' ');
      const seen = syncCheck(problems[controller], at + Number(refreshed) * 1_000);
      return decideSync({ ...before, seen, at: at + Number(seconds) * 1_000 }, rules, chainWith('healthy'));
    },
    { state: none },
  );
  expect(state.incidents.map(({ calmSince }) => calmSince !== undefined)).toEqual([isClear]);
});

test.each([
  [true, false],
  [false, true],
])('with isWebhookInDoubt %s, the webhook’s all-clear is %s', (isWebhookInDoubt, isClear) => {
  const decide = (before, seen) => decideSync({ ...before, seen, at }, { graceMs: 0 }, chainWith('healthy'));
  const down = decide({ state: none }, syncCheck([{ code: 'webhook-down', deployment: web }]));
  const seen = syncCheck([]);
  seen[0].health[0].isWebhookInDoubt = isWebhookInDoubt;
  expect(decide(down, seen).state.incidents.map(({ calmSince }) => calmSince !== undefined)).toEqual([
    isClear,
  ]);
});
