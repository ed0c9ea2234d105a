import { describe, expect, test, vi } from 'vitest';
import { type OperatorDeployment, OperatorHealth } from '../../../../src/adapters/external-secrets/health.ts';
import { SecretIndex } from '../../../../src/adapters/external-secrets/secret-index.ts';
import { storeCauseIn } from '../../../../src/adapters/external-secrets/stores/cause.ts';
import { readStore } from '../../../../src/adapters/external-secrets/stores/stores.ts';
import { plainText } from '../../../../src/core/cards/card.ts';
import { Namespace, ResourceName } from '../../../../src/core/names/names.ts';
import { scaleControllerCommands, syncAdvice } from '../../../../src/core/ports/sync-health.ts';
import { data, identity, secretSummary, store } from '../manifests.ts';

const start = Date.parse('2026-11-24T02:30:00Z');

/** Each ExternalSecret refreshes hourly, and last did so this many minutes after the start. */
function cluster(deployments: readonly OperatorDeployment[] = [], isCurrent = true) {
  const index = new SecretIndex(identity);
  index.putStore(store('vault', { path: 'kv' }));
  let now = start;
  const health = new OperatorHealth({
    index,
    deployments: () => deployments,
    isCurrent: () => isCurrent,
    clock: { now: () => now },
  });
  return {
    index,
    health,
    refreshed(name: string, minutes: number, spec: object = {}) {
      const refreshTime = new Date(start + minutes * 60_000).toISOString();
      index.put(secretSummary(name, { spec: { ...data(`${name}#key`), ...spec }, status: { refreshTime } }));
    },
    problemsAt(minutes: number) {
      now = start + minutes * 60_000;
      return health.read().flatMap(({ outages }) => outages.map(({ problem }) => problem.code));
    },
  };
}

function deployment(part: OperatorDeployment['part'], available: number, desired = 1): OperatorDeployment {
  return { part, namespace: Namespace.parse('eso'), name: ResourceName.parse(part), desired, available };
}

test('the command that starts a stopped controller restores its replicas', () => {
  const deployments = [deployment('controller', 2, 2)];
  const { health } = cluster(deployments);
  health.read();
  deployments[0] = deployment('controller', 0, 0);
  const [stopped = {}] = health.read();
  expect(scaleControllerCommands(stopped, 1).map((line) => plainText(line))).toEqual([
    'kubectl scale deployment/controller -n eso --replicas=2',
  ]);
});

describe('a refresh', () => {
  test('is overdue after 90 seconds if nothing syncs', () => {
    const { refreshed, problemsAt } = cluster();
    refreshed('media/web', 0);
    expect(problemsAt(61)).toEqual([]);
    expect(problemsAt(62)).toEqual(['overdue']);
  });

  test('is overdue if no controller has ever looked at the ExternalSecret', () => {
    const { index, problemsAt } = cluster();
    const ready = { status: 'Unknown', reason: '', message: '' };
    index.put({
      ...secretSummary('media/web', { spec: data('web#key') }),
      ready,
      refreshTime: undefined,
      syncsSince: start,
    });
    expect(problemsAt(1)).toEqual([]);
    expect(problemsAt(2)).toEqual(['overdue']);
  });

  test('may wait 15 minutes behind others', () => {
    const { refreshed, problemsAt } = cluster();
    refreshed('media/web', 0);
    refreshed('media/mail', 74);
    expect(problemsAt(74)).toEqual([]);
    refreshed('media/mail', 76);
    expect(problemsAt(76)).toEqual(['overdue']);
  });

  test.each([
    { refreshInterval: '0' },
    { refreshPolicy: 'OnChange' },
    { refreshPolicy: 'CreatedOnce' },
    { target: { immutable: true } },
    { syncWindows: { kind: 'deny', windows: [{ schedule: '0 0 * * *', duration: '8h' }] } },
  ])('isn’t expected with %j', (spec) => {
    const { refreshed, problemsAt } = cluster();
    refreshed('media/web', 0, spec);
    expect(problemsAt(600)).toEqual([]);
  });

  test('is no longer overdue once it has happened', () => {
    const { refreshed, problemsAt } = cluster();
    refreshed('media/web', 0);
    expect(problemsAt(62)).toEqual(['overdue']);
    refreshed('media/web', 62);
    expect(problemsAt(63)).toEqual([]);
    expect(problemsAt(124)).toEqual(['overdue']);
  });

  test('is looked for once in a list that commands have cached', () => {
    const { refreshed, problemsAt, index } = cluster();
    refreshed('media/web', 0);
    const list = index.all();
    problemsAt(1);
    const iterate = vi.fn(Array.prototype.values);
    Object.assign(list, { [Symbol.iterator]: iterate });
    expect(problemsAt(2)).toEqual([]);
    expect(iterate).not.toHaveBeenCalled();
  });

  test('isn’t judged by an outdated cache', () => {
    const { refreshed, health } = cluster([], false);
    refreshed('media/web', -600);
    expect(health.read()).toEqual([]);
  });
});

test.each([
  [[deployment('controller', 0), deployment('webhook', 0)], ['controller-down']],
  [[deployment('controller', 0, 0), deployment('controller', 1)], []],
  [[deployment('controller', 1), deployment('webhook', 0)], ['webhook-down']],
  [[deployment('controller', 1), deployment('webhook', 0, 0)], []],
])('the Deployments %j show %j', (deployments, problems) => {
  const { refreshed, problemsAt } = cluster(deployments);
  refreshed('media/web', 0);
  expect(problemsAt(1)).toEqual(problems);
});

test('a later refresh shows that a stopped Deployment isn’t the controller', () => {
  const { refreshed, problemsAt } = cluster([deployment('controller', 0)]);
  refreshed('media/web', 0);
  expect(problemsAt(1)).toEqual(['controller-down']);
  refreshed('media/web', 5);
  expect(problemsAt(5)).toEqual([]);
});

test('a failing store is an outage only if something uses it, and hostile names stay out of its advice', () => {
  const { index, refreshed, health, problemsAt } = cluster();
  const auth = { kubernetes: { role: 'a; rm -rf /', mountPath: 'k8s' } };
  index.putStore(
    readStore('ClusterSecretStore', {
      metadata: { name: 'vault' },
      spec: { provider: { vault: { server: identity.addresses[0], path: 'kv', auth } } },
      status: { conditions: [{ type: 'Ready', status: 'False', reason: 'InvalidProviderConfig' }] },
    }),
  );
  expect(problemsAt(0)).toEqual([]);
  refreshed('media/web', 0);
  expect(health.read()[0]?.outages[0]?.problem).toEqual({
    code: 'store-not-ready',
    store: { kind: 'ClusterSecretStore', name: 'vault' },
    login: { method: 'kubernetes', mountPath: 'k8s' },
  });
});

test('the advice for a failing openBao store names the permission that it needs', () => {
  const { index, refreshed, health } = cluster();
  const store = readStore('ClusterSecretStore', {
    metadata: { name: 'vault' },
    spec: { provider: { openBao: { server: identity.addresses[0] } } },
    status: { conditions: [{ type: 'Ready', status: 'False', reason: 'InvalidProviderConfig' }] },
  });
  index.putStore(store);
  refreshed('media/web', 0);
  const problem = health.read()[0]?.outages[0]?.problem;
  const advice = problem && syncAdvice({ ...problem, cause: 'refused' })[0];
  expect(advice).toContain('needs `read` on `sys/mounts/kv`');
});

test.each([
  [
    'unable to log in: tls: failed to verify certificate: x509: certificate signed by unknown authority',
    'certificate',
  ],
  ['unable to log in to auth method: dial tcp 10.0.0.1:8200: connect: connection refused', 'unreachable'],
  ['invalid vault credentials: Error making API request. Code: 403', 'refused'],
  ['cannot get Kubernetes secret "token": secrets "token" not found', 'no-credential'],
  ['something new', undefined],
])('the Event “%s” means %s', (text, cause) => {
  expect(storeCauseIn(text)).toBe(cause);
});

test('a controller whose Deployment was deleted is down', () => {
  const deployments = [deployment('controller', 1)];
  const { refreshed, problemsAt } = cluster(deployments);
  refreshed('media/web', 0);
  expect(problemsAt(1)).toEqual([]);
  deployments.pop();
  expect(problemsAt(2)).toEqual(['controller-down']);
});

test('a webhook that is scaled to zero is down if the API server still calls it', async () => {
  const { refreshed, problemsAt, health } = cluster([deployment('webhook', 0, 0)]);
  refreshed('media/web', 0);
  await health.testWebhook(0, async () => false);
  expect(problemsAt(0)).toEqual(['webhook-down']);
});

test.each([
  ['fails', false, ['webhook-down'], true, 2],
  ['is unclear', undefined, [], true, 2],
  ['passes', true, [], false, 1],
])(
  'a pod that has seen no webhook Deployment, and whose dry run %s',
  async (_, result, problems, isInDoubt, runs) => {
    const { refreshed, problemsAt, health } = cluster();
    refreshed('media/web', 0);
    const dryRun = vi.fn(async () => result);
    await health.testWebhook(0, dryRun);
    await health.testWebhook(0, dryRun);
    expect(problemsAt(0)).toEqual(problems);
    expect(health.read()[0].isWebhookInDoubt).toBe(isInDoubt);
    expect(dryRun).toHaveBeenCalledTimes(runs);
    for (const { problem } of health.read()[0].outages)
      expect(plainText(syncAdvice(problem))).toContain('finds no Deployment');
  },
);
