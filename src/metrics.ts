/**
 * Defines the Prometheus metrics. Each is counted when the event happens or read from memory, so a scrape calls no
 * other system.
 *
 * Threat: a label with the name of a secret, path, namespace or user would show anyone with dashboard access where
 * the valuable secrets are. Each label therefore has one of a few known values.
 */

import { Counter, Gauge, Histogram, Registry } from 'prom-client';
import { errorCodes } from './core/errors.ts';
import type { Command } from './dispatcher/command.ts';
import type { EndedCommand } from './dispatcher/dispatcher.ts';
import type { EndedOperation, Operation } from './engine/operation.ts';
import type { Readings } from './watch.ts';

/** The state of this bot pod at the time of a scrape. */
export interface ReplicaState {
  readonly isReady: boolean;
  readonly isLeader: boolean;
  readonly slackConnections: number;
  readonly readings: Readings;
}

export interface Metrics {
  readonly registry: Registry;
  readonly countCommand: (ended: EndedCommand) => void;
  readonly countOperation: (ended: EndedOperation) => void;
  /** Returns all metrics in the Prometheus text format. */
  read(state: ReplicaState): Promise<string>;
}

interface GaugeOfState {
  readonly name: string;
  readonly help: string;
  /** Returns undefined if this bot pod doesn't know the value. The metric is then omitted. */
  readonly read: (state: ReplicaState) => number | undefined;
}

const gaugesOfState: readonly GaugeOfState[] = [
  {
    name: 'chatelaine_ready',
    help: '1 if this replica answers people: its caches are filled, and Slack is connected. Its log says why not.',
    read: ({ isReady }) => Number(isReady),
  },
  {
    name: 'chatelaine_slack_connections',
    help: 'Open connections to Slack. At 0 this replica can alert nobody there.',
    read: ({ slackConnections }) => slackConnections,
  },
  {
    name: 'chatelaine_leader',
    help: '1 if this replica leads: it watches Vault, ExternalSecrets, snapshots and proposals.',
    read: ({ isLeader }) => Number(isLeader),
  },
  {
    name: 'chatelaine_vault_serving',
    help: '1 if a replica of Vault is active. At 0 no secret can be read or written. Leader only.',
    read: ({ readings: { replicas } }) =>
      replicas && Number(replicas.some(({ state }) => state === 'active')),
  },
  {
    name: 'chatelaine_externalsecrets_failing',
    help: 'ExternalSecrets that fail or whose Secret is missing, whatever the cause. Leader only.',
    read: ({ readings }) => readings.failing,
  },
  {
    name: 'chatelaine_secrets_overdue',
    help: 'Rotations that are overdue by their policy; counted every 5 minutes, or less often if there are many secrets. Leader only.',
    read: ({ readings }) => readings.overdue,
  },
  {
    name: 'chatelaine_frozen',
    help: 'Freezes in force: what they cover is not written. Leader only.',
    read: ({ readings }) => readings.freezes,
  },
  {
    name: 'chatelaine_proposals_waiting',
    help: 'Pull requests of the bot that wait for an approval, a merge or a value. Leader only.',
    read: ({ readings }) => readings.proposals,
  },
  {
    name: 'chatelaine_last_good_snapshot_timestamp_seconds',
    help: 'When the last good snapshot of Vault ended; no value if there has been none. Leader only.',
    read: ({ readings: { lastSnapshot } }) =>
      lastSnapshot === undefined ? undefined : Date.parse(lastSnapshot) / 1000,
  },
  {
    name: 'chatelaine_snapshots_missing',
    help: '1 if snapshots of Vault have stopped: the last good one is older than recovery.snapshots.maxAgeHours, or their CronJob is suspended or gone. Leader only.',
    read: ({ readings: { snapshotsMissing } }) =>
      snapshotsMissing === undefined ? undefined : Number(snapshotsMissing),
  },
];

/** The possible label values. Each series starts at 0, so that the first failure also counts as an increase. */
export interface LabelValues {
  readonly commands: readonly Pick<Command, 'name'>[];
  readonly kinds: readonly Pick<Operation, 'kind'>[];
}

const outcomes = ['success', 'warning', 'failure'] as const;

export function createMetrics({ commands, kinds }: LabelValues): Metrics {
  const registry = new Registry();
  const registers = [registry];
  const ended = {
    commands: new Counter({
      name: 'chatelaine_commands_total',
      help: 'Commands that were answered, by how the card ended: failure includes refusals.',
      labelNames: ['command', 'outcome'],
      registers,
    }),
    operations: new Counter({
      name: 'chatelaine_operations_total',
      help: 'Operations that ended, also those after a merge: success is proven, warning is done in part or can’t be proven.',
      labelNames: ['kind', 'outcome'],
      registers,
    }),
  };
  const errors = new Counter({
    name: 'chatelaine_errors_total',
    help: 'Errors that ended a command or an operation, by their code in the log.',
    labelNames: ['code'],
    registers,
  });
  const duration = new Histogram({
    name: 'chatelaine_operation_duration_seconds',
    help: 'From the request to the end of the operation; with set-by-hand and access, the wait for people is in it.',
    labelNames: ['kind'],
    buckets: [1, 2, 5, 10, 20, 30, 60, 120, 300, 600, 1800],
    registers,
  });
  const proof = new Histogram({
    name: 'chatelaine_proof_seconds',
    help: 'From a new version in Vault to the proof that everything runs with it, restarts included. Only what was proven.',
    buckets: [0.5, 1, 2, 5, 10, 20, 30, 60, 120, 300, 600],
    registers,
  });
  const sealed = new Gauge({
    name: 'chatelaine_vault_replica_sealed',
    help: '1 if a replica of Vault is sealed, by its name in vault.replicas; no value if it does not answer. Leader only.',
    labelNames: ['replica'],
    registers,
  });
  const gauges = gaugesOfState.map(({ name, help, read }) => ({
    gauge: new Gauge({ name, help, registers }),
    read,
  }));
  for (const outcome of outcomes) {
    for (const { name: command } of commands) ended.commands.inc({ command, outcome }, 0);
    for (const { kind } of kinds) ended.operations.inc({ kind, outcome }, 0);
  }
  for (const code of errorCodes) errors.inc({ code }, 0);

  /** A journal can contain an error code from another release, which counts as `internal`. */
  function countError(code: string | undefined): void {
    if (code !== undefined) errors.inc({ code: errorCodes.find((each) => each === code) ?? 'internal' });
  }

  return {
    registry,
    countCommand({ command, outcome, code }) {
      ended.commands.inc({ command, outcome });
      countError(code);
    },
    countOperation({ kind, outcome, code, tookMs, timeToVerifyMs }) {
      ended.operations.inc({ kind, outcome });
      duration.observe({ kind }, tookMs / 1000);
      if (timeToVerifyMs !== undefined) proof.observe(timeToVerifyMs / 1000);
      countError(code);
    },
    read(state) {
      for (const { gauge, read } of gauges) {
        const value = read(state);
        if (value === undefined) gauge.remove();
        else gauge.set(value);
      }
      sealed.reset();
      for (const [replica, isSealed] of sealsOf(state.readings)) sealed.set({ replica }, Number(isSealed));
      return registry.metrics();
    },
  };
}

/**
 * Returns whether each reachable Vault node is sealed. A single node is labelled `vault` instead of its name: if the
 * configuration lists no nodes, the name is the Vault URL, which would reveal a namespace.
 */
function sealsOf({ replicas = [] }: Readings): readonly (readonly [replica: string, isSealed: boolean])[] {
  return replicas
    .filter(({ state }) => state !== 'unreachable')
    .map(({ name, state }) => [
      replicas.length === 1 ? 'vault' : name,
      state === 'sealed' || state === 'uninitialised',
    ]);
}
