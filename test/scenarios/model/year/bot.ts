/** One pod of the real bot, with its commands, its operations and all background watchers. */

import { randomBytes, randomUUID } from 'node:crypto';
import { commands } from '../../../../commands/index.ts';
import { createWorker } from '../../../../src/adapters/worker/worker.ts';
import { operationKinds } from '../../../../src/app/assemble.ts';
import { startConfiguredWatch } from '../../../../src/app/watchers/tasks.ts';
import { handleSetValues } from '../../../../src/changes/operations/set/set.ts';
import { PendingValues } from '../../../../src/changes/write/pending-values.ts';
import { silentLog } from '../../../../src/core/log.ts';
import { dayMs } from '../../../../src/core/time.ts';
import { permissionsFrom } from '../../../../src/engine/permissions/check-permission.ts';
import { permissionNames } from '../../../../src/engine/permissions/permissions.ts';
import { createDispatcher } from '../../../../src/interfaces/dispatcher/dispatcher.ts';
import { createRequestStore } from '../../../../src/interfaces/web/one-time-links.ts';
import { Configuration } from '../../../../src/setup/config/schema/schema.ts';
import { Confirmations } from '../../../../src/workflows/health/confirmations.ts';
import { approvedValues } from '../../../../src/workflows/proposals/approved-values.ts';
import { startEngine } from '../../../support/engine.ts';
import { FakeCertificates } from '../../../support/fake-certificates.ts';
import { clusterPorts, objectName } from '../../../support/fake-cluster.ts';
import { FakeFlux } from '../../../support/fake-flux.ts';
import { admin, grant } from '../../../support/harness.ts';
import { recordsIn } from '../../../support/records.ts';
import { vaultHost } from '../explorer/installation.ts';
import { clock } from '../explorer/time.ts';
import type { Homelab } from './homelab.ts';

/** The defaults, except that it polls less, and that its leadership outlasts a skipped hour. */
export const configuration = {
  ...Configuration.parse({
    vault: { address: `http://${vaultHost}`, auth: { kubernetes: {} } },
    alerts: { channel: 'C0ALERTS00', pollSeconds: 10 },
    limits: { watchSeconds: 30 },
  }),
  operations: { leaseSeconds: dayMs / 1000 },
};

export function startBot({ vault, cluster, leases, jobs, worker, channel, errors }: Homelab) {
  const { limits: settings, alerts } = configuration;
  const log = {
    ...silentLog,
    error: (fields, text) => void errors.push(`${text}: ${JSON.stringify(fields)}`),
  };
  const ports = { ...clusterPorts(cluster), deployer: new FakeFlux() };
  const job = {
    cronJob: objectName('chatelaine-worker/worker'),
    purpose: 'worker',
    policy: 'worker-job-only',
  } as const;
  const own = {
    ...ports,
    vault,
    certificates: new FakeCertificates(),
    permissions: permissionsFrom([grant(0, admin.id, permissionNames, ['*'], ['**'])], ports),
    worker:
      worker && createWorker({ ...job, api: jobs.api, clock, pollMs: 4000 }, { ...worker.target, vault }),
  };
  const records = recordsIn(leases, { clock, log });
  const pod = { settings, pendingValues: new PendingValues(), owner: randomUUID() };
  const engine = startEngine({
    ports: own,
    records,
    clock,
    log,
    owner: pod.owner,
    ...operationKinds({
      pendingValues: pod.pendingValues,
      gitops: undefined,
      random: randomBytes,
      schedule: { hours: { ...alerts!.autoRotation, zone: 'UTC' }, mention: [] },
      rollback: { hasWorker: worker !== undefined, isAutomatic: true, settings },
    }),
    surface: channel,
    leaseSeconds: 60,
    takesOver: true,
  });
  const { operations } = engine;
  const shared = { ...engine, ...pod };
  const valueRequests = createRequestStore({
    ...shared,
    randomBytes,
    publicUrl: 'https://secrets.example.org',
  });
  const dispatcher = createDispatcher({
    ...shared,
    commands,
    operations,
    alerts,
    valueRequests,
    inspectors: [],
    peopleInVault: {},
    recovery: {
      confirmations: new Confirmations(records, clock),
      shareHolders: [admin],
      maxAgeMs: dayMs,
      docsUrl: '',
    },
  });
  const watch = startConfiguredWatch(
    { loaded: { configuration }, clock, log },
    {
      ...shared,
      dispatcher,
      operations,
      home: engine,
      kubernetes: ports,
      connections: { productOf: () => 'openbao' },
    },
    {
      threads: channel,
      cards: channel,
      alertmanagers: [],
      slack: {
        health: () => ({ connections: 1 }),
        checkConnections: async () => undefined,
        checkMember: async () => admin,
      },
      refreshHomes: async () => undefined,
    },
  );
  return {
    dispatcher,
    valueRequests,
    takeValues: handleSetValues({
      ...shared,
      operations,
      approved: (call) => approvedValues({}, call),
    }),
    async close() {
      await watch.close();
      await operations.close();
    },
  };
}
