import { exec } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { connectKubernetes } from '../../src/adapters/cluster/connect.ts';
import { federate } from '../../src/adapters/fleet/federated/federate.ts';
import { silentLog } from '../../src/core/log.ts';
import { copyTokenCommand } from '../../src/features/init/cluster/next-steps.ts';
import { helmRelease } from '../../src/features/init/cluster/release.ts';
import { call } from '../unit/adapters/cluster.ts';
import { identity } from '../unit/adapters/manifests.ts';
import { openApi } from './servers/api.ts';
import { chart, renderChart } from './servers/chart.ts';
import { startControlPlane } from './servers/control-plane.ts';
import { programPath } from './servers/locate.ts';
import { applyManifests, parseManifests } from './servers/manifests.ts';
import { openProcesses } from './servers/processes.ts';
import { until } from './servers/until.ts';

const release = { name: 'chatelaine-remote', namespace: 'chatelaine-remote' };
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
let credentials;

beforeAll(async () => {
  processes = await openProcesses();
  plane = await startControlPlane(processes);
  admin = openApi({ url: plane.url, ca: plane.ca, token: plane.adminToken });
  const namespace = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'chatelaine' } };
  await applyManifests(admin, [namespace, deployment]);
  const run = await openShell();
  await run(helmRelease('staging').deployStep.split('\n')[1].replace('CHART', chart));
  const secretPath = `/api/v1/namespaces/${release.namespace}/secrets/chatelaine-remote-token`;
  await until(async () => (await admin.need('GET', secretPath)).data, { what: 'the token' });
  await run(
    copyTokenCommand(
      { context: 'staging', namespace: release.namespace },
      { context: 'production', namespace: 'chatelaine' },
    ),
  );
  const { data } = await admin.need(
    'GET',
    '/api/v1/namespaces/chatelaine/secrets/chatelaine-cluster-staging',
  );
  const [token, ca] = ['token', 'ca.crt'].map((key) => Buffer.from(data[key], 'base64').toString());
  credentials = { token, ca };
  await writeFile(join(processes.folder, 'remote-token'), token);
  await writeFile(join(processes.folder, 'remote-ca.crt'), ca);
});
afterAll(async () => {
  await admin?.close();
  await processes?.stop();
});

/** Runs the commands that `init cluster` prints. Both contexts lead to the one API server. */
async function openShell() {
  const config = JSON.parse(plane.admin.exportConfig());
  config.contexts = ['staging', 'production'].map((name) => ({ ...config.contexts[0], name }));
  config['current-context'] = '';
  const file = join(processes.folder, 'contexts.kubeconfig');
  await writeFile(file, JSON.stringify(config));
  const programs = await Promise.all([programPath('helm'), programPath('kubectl')]);
  const env = {
    PATH: programs.map((each) => dirname(each)).join(':'),
    HOME: processes.folder,
    KUBECONFIG: file,
  };
  return (command) => promisify(exec)(command, { env });
}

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

test('the remote mode installs only an account, its role and the admission policy', async () => {
  // The bot's own values must have no effect in this mode.
  const values = {
    remoteCluster: { enabled: true },
    config: { web: { metrics: {}, page: { publicUrl: 'https://secrets.example.org' } } },
    snapshots: { enabled: true, address: 'http://vault-active.security.svc:8200' },
  };
  const objects = parseManifests(await renderChart({ ...release, values }));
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
    '/api/v1/namespaces/chatelaine-remote/secrets/chatelaine-remote-token',
    '/apis/coordination.k8s.io/v1/namespaces/chatelaine-remote/leases',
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
    problem: expect.stringContaining(
      'in cluster staging, the bot’s required admission policy (annotations-only) is not enforced for Deployment objects',
    ),
  });
  expect((await admin.need('GET', deploymentPath)).spec).toEqual(before.spec);
});
