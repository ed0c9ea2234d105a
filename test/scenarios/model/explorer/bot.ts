/** One pod of the real bot, with its commands, its operations and the leader's daily tasks. It can be killed. */

import { randomBytes } from 'node:crypto';
import { commands } from '../../../../commands/index.ts';
import { createWorker } from '../../../../src/adapters/worker/worker.ts';
import { operationKinds } from '../../../../src/app/assemble.ts';
import { DailyLoginTest } from '../../../../src/changes/login-checks/daily.ts';
import { deleteDueCredentials } from '../../../../src/changes/operations/revocation/delete-disabled.ts';
import { PendingValues } from '../../../../src/changes/write/pending-values.ts';
import type { Card } from '../../../../src/core/cards/card.ts';
import { type Log, silentLog } from '../../../../src/core/log.ts';
import type { Actor } from '../../../../src/core/names/names.ts';
import { SecretValue } from '../../../../src/core/secret-value.ts';
import { permissionsFrom } from '../../../../src/engine/permissions/check-permission.ts';
import { permissionNames } from '../../../../src/engine/permissions/permissions.ts';
import { createDispatcher, requestIdOf } from '../../../../src/interfaces/dispatcher/dispatcher.ts';
import { type Report, reportAnswer } from '../../../../src/interfaces/terminal/result.ts';
import { metadataCacheOf } from '../../../../src/keys/catalog/metadata-cache.ts';
import { Confirmations } from '../../../../src/workflows/health/confirmations.ts';
import {
  runScheduledRotations,
  startDueRotations,
} from '../../../../src/workflows/rotation/schedule/schedule.ts';
import { updateLeakedPaths } from '../../../../src/workflows/todo/orphaned-leaks.ts';
import { intercept } from '../../../support/crash-injector.ts';
import { startEngine } from '../../../support/engine.ts';
import { FakeCertificates } from '../../../support/fake-certificates.ts';
import { clusterPorts, objectName } from '../../../support/fake-cluster.ts';
import { FakeFlux } from '../../../support/fake-flux.ts';
import type { FakeLeases } from '../../../support/fake-leases.ts';
import type { FakeVault } from '../../../support/fake-vault.ts';
import { admin, grant, keepingSurface, shell } from '../../../support/harness.ts';
import { recordsIn } from '../../../support/records.ts';
import type { AppCluster } from './cluster.ts';
import { type DelayedCalls, leaseSeconds, type PodName, type PortName } from './delays.ts';
import type { Installation } from './installation.ts';
import type { Jobs } from './jobs.ts';
import { clock } from './time.ts';

/** What all pods of the bot share. */
export interface Surroundings {
  readonly installation: Installation;
  readonly vault: FakeVault;
  readonly cluster: AppCluster;
  readonly leases: FakeLeases;
  readonly jobs: Jobs;
  /** For each message, every version of its card. */
  readonly messages: Card[][];
  readonly replies: Map<string, Card>;
  /** The standard input of `secret set`. */
  readonly input: string;
  /** What the bot has logged as errors. */
  readonly errors: string[];
  /** Set if two pods run side by side, with the shipped lease. */
  readonly calls: DelayedCalls | undefined;
}

/** The waits are short, because polling takes real time too. */
const settings = {
  rotationsPerDay: 5,
  pauseSeconds: 30,
  syncSeconds: 10,
  rolloutSeconds: 15,
  settleSeconds: 5,
  watchSeconds: 0,
};

/** The shipped defaults. A shorter wait would end during a stall. */
const delayedSettings = { ...settings, syncSeconds: 60, rolloutSeconds: 300 };

const grants = [grant(0, '@platform-admins', permissionNames, ['*'])];
const hours = { from: 0, to: 24, zone: 'UTC' };
const replyTo = { surface: 'test' };
const never = new Promise<never>(() => undefined);

export type Bot = ReturnType<typeof startBot>;

export function startBot(around: Surroundings, role: PodName) {
  let isDead = false;
  const limits = around.calls ? delayedSettings : settings;
  const mortal = <T extends object>(name: PortName, port: T): T =>
    intercept(around.calls?.through(role, name, port) ?? port, async (_method, _given, work) => {
      const answer = isDead ? never : await work();
      return isDead ? never : answer;
    });
  const log: Log = {
    ...silentLog,
    error: (fields, message) => void around.errors.push(`${message}: ${JSON.stringify(fields)}`),
  };
  const vault = mortal('vault', around.vault);
  const ports = { ...clusterPorts(mortal('cluster', around.cluster)), deployer: new FakeFlux() };
  const jobContext = {
    api: mortal('jobs', around.jobs.api),
    clock,
    cronJob: objectName('chatelaine-worker/worker'),
    purpose: 'worker',
    policy: 'worker-job-only',
    pollMs: 4000,
  } as const;
  const hasWorker = !around.installation.world.hasNoWorker;
  const own = {
    ...ports,
    vault,
    certificates: new FakeCertificates(),
    permissions: permissionsFrom(grants, ports),
    worker: hasWorker ? createWorker(jobContext, { ...around.installation.target, vault }) : undefined,
  };
  const records = recordsIn(mortal('leases', around.leases), { clock, log });
  const pendingValues = new PendingValues();
  const engine = startEngine({
    ports: own,
    records,
    clock,
    log,
    surface: mortal('surface', keepingSurface(around)),
    ...operationKinds({
      pendingValues,
      random: randomBytes,
      gitops: undefined,
      schedule: { hours, mention: [] },
      rollback: { hasWorker, isAutomatic: true, settings: limits },
    }),
    owner: role,
    leaseSeconds: around.calls ? leaseSeconds : 60,
    takesOver: role === 'successor' || around.calls !== undefined,
  });
  const { operations } = engine;
  const shared = { ...engine, settings: { ...limits, ...around.installation.limits } };
  const dispatcher = createDispatcher({
    ...shared,
    commands,
    alerts: { channel: 'C0ALERTS' },
    inspectors: [],
    peopleInVault: {},
    valueFiles: { pendingValues, read: async () => ({ value: new SecretValue(around.input), notes: [] }) },
    recovery: {
      confirmations: new Confirmations(records, clock),
      shareHolders: [],
      maxAgeMs: 1,
      docsUrl: '',
    },
  });
  const { signal } = new AbortController();
  const tasks = { ...shared, createFreezeCheck: () => engine.createFreezeCheck };
  return {
    kill() {
      isDead = true;
    },
    close: () => operations.close(),
    /** Runs a command as the CLI does. */
    async run(line: string, deliveryId: string, actor: Actor = shell): Promise<Report> {
      const parsed = dispatcher.parse(line.split(' '), actor, () => true);
      if (parsed.kind !== 'ready')
        throw new Error(`invalid command: ${line}: ${JSON.stringify(parsed.card)}`);
      const { command, rawArgs } = parsed;
      return reportAnswer(
        command,
        await dispatcher.run({ command, rawArgs, actor, replyTo, deliveryId, signal }),
      );
    },
    async runDailyTasks(): Promise<void> {
      const call = { signal, requestId: 'leader' };
      const alert = async (card: Card) => around.messages.push([card]);
      await updateLeakedPaths({ records, leakedPaths: metadataCacheOf(shared).leakedPaths }, [], {
        ...shared,
        call,
      });
      if (!hasWorker) return;
      await new DailyLoginTest({ ...tasks, alert }, engine).run(call);
      await deleteDueCredentials(tasks, call);
    },
    async runSchedule(): Promise<void> {
      const stop = new AbortController();
      const loop = runScheduledRotations({
        ...shared,
        // The loop sleeps after its first run.
        clock: { ...clock, sleep: async () => stop.abort() },
        hours,
        role: () => 'leader',
        metadataCache: metadataCacheOf(shared),
        rotate: (due, _by, night, call) =>
          startDueRotations(
            { ...shared, operations, actor: admin, requestId: requestIdOf(night), replyTo, call },
            due,
          ),
      });
      await loop.run(stop.signal);
    },
  };
}
