import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { silentLog } from '../../src/core/log.ts';
import { connectKubernetes } from '../../src/integrations/connect.ts';
import { federate } from '../../src/integrations/fleet/federate.ts';
import { call } from '../integrations/cluster.ts';
import { identity } from '../integrations/manifests.ts';
import { openApi } from '../servers/api.ts';
import { renderChart } from '../servers/chart.ts';
import { startControlPlane } from '../servers/control-plane.ts';
import { applyManifests, parseManifests } from '../servers/manifests.ts';
import { openProcesses } from '../servers/processes.ts';
import { until } from '../servers/until.ts';

const release = { name: 'chatelaine-remote', namespace: 'chatelaine' };
const deploymentPath = '/apis/apps/v1/namespaces/default/deployments/web';
const bindingPath =
  '/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings/chatelaine-remote-annotations-only';

const labels = { app: 'web' };
const container = { name: 'web', image: 'web', envFrom: [{ secretRef: { name: 'web' } }] };
const deployment = {
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name: 'web', namespace: 'default' },
  spec: {
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: { containers: [container] } },
  },
};

let processes;
let plane;
let admin;
let objects;
let credentials;

beforeAll(async () => {
  processes = await openProcesses();
  plane = await startControlPlane(processes);
  admin = openApi({ url: plane.url, ca: plane.ca, token: plane.adminToken });
  // The bot's own values must have no effect in this mode.
  const values = {
    remoteCluster: { enabled: true },
    config: { web: { metrics: {}, page: { publicUrl: 'https://secrets.example.org' } } },
    snapshots: { enabled: true, address: 'http://vault-active.security.svc:8200' },
  };
  objects = parseManifests(await renderChart({ ...release, values }));
  const namespace = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: release.namespace } };
  await applyManifests(admin, [namespace, ...objects, deployment]);
  const secretPath = '/api/v1/namespaces/chatelaine/secrets/chatelaine-remote-token';
  const data = await until(async () => (await admin.need('GET', secretPath)).data, { what: 'the token' });
  const [token, ca] = ['token', 'ca.crt'].map((key) => Buffer.from(data[key], 'base64').toString());
  credentials = { token, ca };
  await writeFile(join(processes.folder, 'remote-token'), token);
  await writeFile(join(processes.folder, 'remote-ca.crt'), ca);
});
afterAll(async () => {
  await admin?.close();
  await processes?.stop();
});

/** Each connection has its own cache of the policy's status. */
async function connect() {
  const [tokenFile, caFile] = ['remote-token', 'remote-ca.crt'].map((name) => join(processes.folder, name));
  const adapter = await connectKubernetes({
    access: { how: 'server', server: plane.url, tokenFile, caFile },
    remote: { name: 'staging', maxObjects: 1000 },
    namespace: 'elsewhere',
    version: 'test',
    vault: identity,
    log: silentLog,
  });
  onTestFinished(() => adapter.close());
  return adapter;
}

function waitForPolicy(adapter, state) {
  return until(async () => (await adapter.cluster.policyStatus('Deployment', call())).state === state, {
    what: `the policy to be ${state}`,
  });
}

test('the remote mode installs only an account, its role and the admission policy', () => {
  expect(objects.map(({ kind }) => kind).toSorted()).toEqual([
    'ClusterRole',
    'ClusterRoleBinding',
    'Secret',
    'ServiceAccount',
    'ValidatingAdmissionPolicy',
    'ValidatingAdmissionPolicyBinding',
  ]);
});

test('the account can list workloads, but has no access to Secrets or Leases', async () => {
  const bot = openApi({ url: plane.url, ...credentials });
  onTestFinished(() => bot.close());
  await until(async () => (await bot.call('GET', deploymentPath)).status === 200, { what: 'the role' });
  for (const path of [
    '/api/v1/secrets',
    '/api/v1/namespaces/chatelaine/secrets/chatelaine-remote-token',
    '/apis/coordination.k8s.io/v1/namespaces/chatelaine/leases',
  ])
    expect((await bot.call('GET', path)).status, path).toBe(403);
});

test('the doctor finds no missing or extra permission', async () => {
  const adapter = await connect();
  await waitForPolicy(adapter, 'enforced');
  const [check] = adapter.inspectors({ replicas: async () => [] });
  const findings = await check.inspect(call(30_000));
  expect(findings.filter(({ state }) => state === 'error' || state === 'warning')).toEqual([]);
  expect(findings.map(({ what }) => what)).toContain('the ServiceAccount has no extra permissions');
});

test('a cluster without the policy gets no write, and the error names it', async () => {
  await admin.need('DELETE', bindingPath);
  const adapter = await until(
    async () => {
      const fresh = await connect();
      const probe = async () => (await fresh.cluster.policyStatus('Deployment', call())).state;
      await until(async () => (await probe()) !== 'unknown', { what: 'the caches' });
      return (await probe()) === 'not-enforced' && fresh;
    },
    { what: 'the policy to be removed' },
  );
  const { workloads } = federate(new Map([['staging', adapter]]));
  const before = await admin.need('GET', deploymentPath);
  const workload = { kind: 'Deployment', namespace: 'staging:default', name: 'web' };
  await expect(workloads.restart(workload, 'mark', call())).rejects.toMatchObject({
    code: 'policy-not-enforced',
    wrong: expect.stringContaining(
      'in cluster staging, the admission policy annotations-only is not enforced',
    ),
  });
  expect((await admin.need('GET', deploymentPath)).spec).toEqual(before.spec);
});
