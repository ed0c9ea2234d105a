/** The bot's access to Argo Rollouts on the real API server. No Rollouts controller runs, so the tests play its part. */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { connectKubernetes, type KubernetesAdapter } from '../../src/adapters/cluster/connect.ts';
import { silentLog } from '../../src/core/log.ts';
import { call, name } from '../unit/adapters/cluster.ts';
import { identity } from '../unit/adapters/manifests.ts';
import type { Api } from './servers/api.ts';
import { bot } from './servers/cluster.ts';
import { applyCrds } from './servers/manifests.ts';
import { until } from './servers/until.ts';
import { policyInForce, useCluster, writeBotFiles } from './support.ts';

const rollouts = '/apis/argoproj.io/v1alpha1/namespaces/default/rollouts';
const web = { kind: 'Rollout', ...name('default/web') } as const;
const podSpec = { containers: [{ name: 'app', image: 'app:1', envFrom: [{ secretRef: { name: 'web' } }] }] };

const cluster = useCluster(async ({ adminApi }) => {
  await applyCrds(adminApi, join(import.meta.dirname, 'servers/crds/rollouts.yaml'));
  await adminApi.need('POST', rollouts, {
    apiVersion: 'argoproj.io/v1alpha1',
    kind: 'Rollout',
    metadata: { name: 'web' },
    spec: { replicas: 1, strategy: { canary: {} }, template: { spec: podSpec } },
  });
});
let asBot: Api;
let adapter: KubernetesAdapter;

beforeAll(async () => {
  asBot = await cluster().apiOf(bot);
  await policyInForce(asBot);
  const { kubernetesToken: tokenFile, ca: caFile } = await writeBotFiles(cluster());
  adapter = await connectKubernetes({
    access: { how: 'server', server: cluster().url, tokenFile, caFile },
    namespace: 'chatelaine',
    version: 'test',
    vault: identity,
    log: silentLog,
  });
  await adapter.ready(AbortSignal.timeout(30_000));
});
afterAll(() => adapter.close());

const restartAt = '2030-01-01T00:00:00Z';

test.each([
  ['the pod spec', { spec: { restartAt, template: { spec: { serviceAccountName: 'vault' } } } }],
  [
    'a pod annotation',
    { spec: { template: { metadata: { annotations: { 'chatelaine.dev/restarted-by': 'x' } } } } },
  ],
  ['the workloadRef', { spec: { workloadRef: { kind: 'Deployment', name: 'other' } } }],
  ['the replicas', { spec: { replicas: 0 } }],
  ['a field, by removing it', { spec: { strategy: null } }],
  ['the spec, by removing it', { spec: null }],
  ['an annotation', { metadata: { annotations: { x: 'y' } } }],
  ['a label', { metadata: { labels: { x: 'y' } } }],
])('the admission policy refuses a change to %s', async (_what, patch) => {
  const { status, body } = await asBot.patch('merge', `${rollouts}/web`, patch);
  expect([status, body.message]).toEqual([422, expect.stringContaining('chatelaine-annotations-only')]);
});

test.each(['status', 'scale'])('the bot can’t write the %s subresource', async (subresource) => {
  expect((await asBot.patch('merge', `${rollouts}/web/${subresource}`, {})).status).toBe(403);
});

test('a restart sets restartAt once, and is attributed to the bot until someone else changes it', async () => {
  const { adminApi } = cluster();
  const { workloads } = adapter;
  const requestedAt = Date.now();
  const baseline = await workloads.restart(web, 'op-1', call());
  expect(baseline.restartAt).toBeGreaterThan(requestedAt);
  expect(baseline.restartAt).toBeLessThanOrEqual(Date.now() + 1_000);
  expect((await workloads.restart(web, 'op-1', call())).restartAt).toBe(baseline.restartAt);
  const { metadata, spec } = await adminApi.need('GET', `${rollouts}/web`);
  expect(metadata.generation).toBe(2);

  const status = {
    observedGeneration: '2',
    restartedAt: spec.restartAt,
    phase: 'Healthy',
    availableReplicas: 1,
  };
  await adminApi.patch('merge', `${rollouts}/web/status`, { status });
  const listed = () => workloads.workloadsUsing(web.namespace, web.name)[0];
  await until(() => listed()?.restartMark === 'op-1', { what: 'the restart to be attributed' });
  // The status claims an available pod, but there is none.
  const briefly = { ...call(), signal: AbortSignal.timeout(1_500) };
  expect(await workloads.awaitRollout(baseline, briefly)).toMatchObject({
    state: 'late',
    ready: 0,
    wanted: 1,
  });

  await adminApi.patch('merge', `${rollouts}/web`, { spec: { restartAt } });
  await adminApi.patch('merge', `${rollouts}/web/status`, {
    status: { observedGeneration: '3', restartedAt: restartAt },
  });
  await expect.poll(() => listed()?.restartMark).toBeUndefined();
});
