import { expect, test } from 'vitest';
import { decideFailures, decideSync } from '../../../../src/features/incidents/decide.ts';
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
  'refusing logins': { state: { fault: { cause: 'login-refused' } } },
  'refusing the bot’s token': { state: { fault: { cause: 'token-refused' } } },
};

function chainWith(name) {
  const vault = vaults[name];
  const known = vault && [['main', { isFailing: false, ...vault, state: { ...none, ...vault.state } }]];
  return { vaults: new Map(known), sync: none, mounts: new Map() };
}

function syncCheck(problems) {
  const health = [{ outages: problems.map((problem) => ({ problem, secrets: [web] })), lastRefresh: 0 }];
  return [{ id: 'kv', vault: 'main', caches: { problems: [] }, health, stores: [] }];
}

test.each([
  ['healthy', 'kubernetes', ['store']],
  ['healthy', undefined, ['ExternalSecret']],
  ['not polled yet', 'token', []],
  ['without a leader', 'token', []],
  ['without a leader', undefined, []],
  ['failing, but not reported yet', 'token', []],
  ['refusing logins', 'kubernetes', []],
  ['refusing logins', 'token', ['store']],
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
