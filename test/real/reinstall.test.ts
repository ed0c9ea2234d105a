/** Removes the chart with Helm and installs it again, while the API server keeps running. */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { createApi } from '../../src/adapters/clients/kubernetes/api.ts';
import { openConnection } from '../../src/adapters/clients/kubernetes/connection.ts';
import { createSend } from '../../src/adapters/clients/kubernetes/request.ts';
import { ServerClock } from '../../src/adapters/clients/kubernetes/server-clock.ts';
import { findCronJob } from '../../src/adapters/jobs/cron-job.ts';
import { checkJobPolicy } from '../../src/adapters/jobs/doctor.ts';
import { systemClock as clock } from '../../src/core/clock.ts';
import { silentLog as log } from '../../src/core/log.ts';
import { type Api, openApi } from './servers/api.ts';
import { chart, runHelm, sampleValues, uninstallChart } from './servers/chart.ts';
import { type ControlPlane, kubeConfig, startControlPlane } from './servers/control-plane.ts';
import { openProcesses, type Processes } from './servers/processes.ts';
import { until } from './servers/until.ts';

const issuer = {
  name: 'garage',
  type: 'garage',
  url: 'http://garage.storage.svc:3903',
  secretName: 'garage-admin',
  entries: [{ path: 'storage/backups', idKey: 'id', secretKey: 'secret', identity: 'backups' }],
};

const tasks = [
  {
    policy: 'restore-job-only',
    purpose: 'worker',
    cronJob: { namespace: 'chatelaine-worker', name: 'restore' },
  },
  {
    policy: 'issuer-job-only',
    purpose: 'worker',
    cronJob: { namespace: 'chatelaine-worker', name: 'issuer-garage' },
  },
  {
    policy: 'snapshot-job-only',
    purpose: 'snapshot',
    cronJob: { namespace: 'vault-snapshots', name: 'vault-snapshots' },
  },
] as const;

const bindings = '/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings';

let processes: Processes;
let plane: ControlPlane;
let admin: Api;

beforeAll(async () => {
  processes = await openProcesses();
  plane = await startControlPlane(processes);
  admin = openApi({ url: plane.url, ca: plane.ca, token: plane.adminToken });
  await install();
});

afterAll(async () => {
  await admin.close();
  await processes.stop();
});

async function install(): Promise<void> {
  const values = { ...((await sampleValues()) as object), worker: { enabled: true, issuers: [issuer] } };
  const where = ['--namespace', 'chatelaine', '--create-namespace', '--kubeconfig', plane.adminFile];
  await runHelm(['install', 'chatelaine', chart, ...where], values);
}

/** Resolves once the API server has noticed: until then, it denies Jobs in the namespace of the missing CronJob. */
async function uninstall(): Promise<void> {
  await uninstallChart(admin, plane.adminFile);
  const template = { spec: { restartPolicy: 'Never', containers: [{ name: 'none', image: 'none' }] } };
  const job = { metadata: { name: 'probe' }, spec: { template } };
  const jobs = `/apis/batch/v1/namespaces/${tasks[2].cronJob.namespace}/jobs?dryRun=All`;
  await until(async () => (await admin.call('POST', jobs, job)).status === 201, {
    what: 'the policies to lapse',
  });
}

/** Returns the doctor's finding for each of the CronJobs, as the bot's ServiceAccount. */
async function inspect() {
  const account = '/api/v1/namespaces/chatelaine/serviceaccounts/chatelaine';
  const { status } = await admin.need('POST', `${account}/token`, { spec: {} });
  const connection = openConnection(kubeConfig({ ...plane, token: status.token }), clock, 'test');
  const serverClock = new ServerClock(clock, log);
  const api = createApi(
    createSend({ connection, clock, serverClock, log, random: Math.random, userAgent: 'test' }),
  );
  const call = { signal: AbortSignal.timeout(30_000), requestId: 'test' };
  const found = await Promise.all(
    tasks.map(async (task) => {
      const context = { ...task, api, clock, pollMs: 500 };
      return checkJobPolicy(context, await findCronJob(context, call), 'Reinstall the chart.', call);
    }),
  );
  await connection.close();
  return found;
}

async function expectHealthy(): Promise<void> {
  await expect.poll(inspect, { timeout: 30_000 }).toMatchObject(tasks.map(() => ({ state: 'ok' })));
}

test('after a reinstall, the bot can start its Jobs, and no others', async () => {
  await expectHealthy();
  await uninstall();
  await install();
  await expectHealthy();
});

// This breaks the API server for good, so it comes last. Once Kubernetes has fixed its bug, this test fails.
test('if the idle policy was removed too, the doctor says to restart the API server', async () => {
  const { items } = await admin.need('GET', bindings);
  for (const { metadata } of items.filter((each) => each.metadata.name.includes('-idle-')))
    await admin.need('DELETE', `${bindings}/${metadata.name}`);
  await uninstall();
  await install();
  const finding = {
    state: 'error',
    what: expect.stringContaining('the bot can’t start the'),
    fix: expect.stringMatching(/^(?!.*webhook).*restart every API server/),
  };
  await expect.poll(inspect, { timeout: 30_000 }).toMatchObject(tasks.map(() => finding));
});
