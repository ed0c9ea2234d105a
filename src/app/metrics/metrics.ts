/**
 * Defines the Prometheus metrics. Each is counted when the event happens or read from memory, so a scrape calls no
 * other system.
 *
 * Threat: a label with the name of a secret, path, namespace or user would show anyone with dashboard access where
 * the valuable secrets are. Each label therefore has one of a few known values.
 */

import { Counter, Gauge, Histogram, Registry } from 'prom-client';
import { errorCodes } from '../../core/errors.ts';
import type { EndedOperation, Operation } from '../../engine/operation.ts';
import type { Command } from '../../interfaces/dispatcher/command.ts';
import type { EndedCommand } from '../../interfaces/dispatcher/dispatcher.ts';
import { type FleetState, fleetGauges, type LabelledGauge, sealsOf } from './fleet.ts';

/** The state of this bot pod at the time of a scrape. */
export interface ReplicaState extends FleetState {
  readonly isReady: boolean;
  readonly isLeader: boolean;
  /** Absent without Slack. */
  readonly slackConnections?: number | undefined;
  readonly isSlackTokenRejected?: true | undefined;
  /** False if only Alertmanager gets alerts. */
  readonly hasSlackAlerts: boolean;
}

export interface Metrics {
  readonly registry: Registry;
  readonly countCommand: (ended: EndedCommand) => void;
  readonly countOperation: (ended: EndedOperation) => void;
  /** Returns all metrics in the Prometheus text format. */
  read(state: ReplicaState): Promise<string>;
}

interface SingleGauge extends Pick<LabelledGauge, 'name' | 'help'> {
  /** Returns undefined if this bot pod doesn't know the value. The metric is then omitted. */
  readonly read: (state: ReplicaState) => number | undefined;
}

const labelledGauges: readonly LabelledGauge[] = [
  {
    name: 'chatelaine_vault_replica_sealed',
    help: '1 if the Vault node is sealed. The replica label identifies the node. Absent if the node does not respond. Leader only.',
    labelNames: ['replica'],
    read: ({ readings }) => sealsOf(readings.replicas).map(([replica, isSealed]) => [{ replica }, isSealed]),
  },
  {
    name: 'chatelaine_todo_items',
    help: 'Number of open items on the to-do list, by kind. Updated together with chatelaine_secrets_overdue. Leader only.',
    labelNames: ['kind'],
    read: ({ readings }) => [...(readings.work ?? [])].map(([kind, items]) => [{ kind }, items]),
  },
];

const singleGauges: readonly SingleGauge[] = [
  {
    name: 'chatelaine_ready',
    help: '1 if this pod is ready, which means that it has synced its Kubernetes caches and is connected to Slack. With Alertmanager, it needs no connection to Slack. If 0, check the pod log.',
    read: ({ isReady }) => Number(isReady),
  },
  {
    name: 'chatelaine_slack_connections',
    help: 'Number of open Slack connections. If 0, this pod cannot receive Slack requests. Absent without Slack.',
    read: ({ slackConnections }) => slackConnections,
  },
  {
    name: 'chatelaine_slack_token_rejected',
    help: '1 if Slack rejected the bot token when this pod last used it. If 1, replace the token.',
    read: ({ isSlackTokenRejected = false }) => Number(isSlackTokenRejected),
  },
  {
    name: 'chatelaine_alert_routes',
    help: 'Number of working routes for alerts: Slack if it is connected and accepts the bot token, and each Alertmanager that accepted the last request. If 0, nobody hears of a sealed Vault. Leader only.',
    read({ isLeader, hasSlackAlerts, slackConnections = 0, isSlackTokenRejected, readings }) {
      const usesSlack = hasSlackAlerts && slackConnections > 0 && !isSlackTokenRejected;
      return isLeader ? Number(usesSlack) + (readings.workingAlertmanagers ?? 0) : undefined;
    },
  },
  {
    name: 'chatelaine_leader',
    help: '1 if this pod is the leader. The leader is the bot pod that monitors Vault, ExternalSecrets, snapshots and pull requests.',
    read: ({ isLeader }) => Number(isLeader),
  },
  {
    name: 'chatelaine_vault_serving',
    help: '1 if a Vault node is active. If 0, secrets cannot be read or written. An active node can still fail: see chatelaine_vault_failing. Leader only.',
    read: ({ readings: { replicas } }) =>
      replicas && Number(replicas.some(({ state }) => state === 'active')),
  },
  {
    name: 'chatelaine_externalsecrets_failing',
    help: 'Number of ExternalSecrets that are failing for any reason, including those whose target Secret is missing. Leader only.',
    read: ({ readings }) => readings.failing,
  },
  {
    name: 'chatelaine_secrets_overdue',
    help: 'Number of secret rotations that are overdue, based on the interval in the rotation policy of each secret. Updated every 5 minutes, or less often if there are many secrets. Leader only.',
    read: ({ readings }) => readings.overdue,
  },
  {
    name: 'chatelaine_todo_incomplete',
    help: '1 if a Vault path, a cluster or the records of leaks could not be read, so chatelaine_todo_items may be too low. Leader only.',
    read: ({ readings }) => readings.workIncomplete,
  },
  {
    name: 'chatelaine_next_expiry_timestamp_seconds',
    help: 'Earliest expiry date on the to-do list. Absent if no value has expired or expires within 30 days. Leader only.',
    read: ({ readings: { nextExpiry } }) =>
      nextExpiry === undefined ? undefined : Date.parse(nextExpiry) / 1000,
  },
  {
    name: 'chatelaine_frozen',
    help: 'Number of active freezes. A freeze stops the bot from changing some or all secrets until someone lifts it. Leader only.',
    read: ({ readings }) => readings.freezes,
  },
  {
    name: 'chatelaine_proposals_waiting',
    help: 'Number of pull requests from the bot that are waiting for someone to approve them, merge them or enter a secret value. Leader only.',
    read: ({ readings }) => readings.proposals,
  },
  {
    name: 'chatelaine_last_good_snapshot_timestamp_seconds',
    help: 'Completion time of the last successful Vault snapshot. Absent if there is none. Leader only.',
    read: ({ readings: { lastSnapshot } }) =>
      lastSnapshot === undefined ? undefined : Date.parse(lastSnapshot) / 1000,
  },
  {
    name: 'chatelaine_snapshots_missing',
    help: '1 if the last successful Vault snapshot is older than the recovery.snapshots.maxAgeHours setting allows. Also 1 if the snapshot CronJob is suspended or missing. Leader only.',
    read: ({ readings: { snapshotsMissing } }) =>
      snapshotsMissing === undefined ? undefined : Number(snapshotsMissing),
  },
];

/**
 * The possible label values. The series for each value is created at 0, because Prometheus only sees the first
 * failure as an increase if the series existed before.
 */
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
      help: 'Number of commands handled, by outcome. A command that the bot refuses to run counts as a failure.',
      labelNames: ['command', 'outcome'],
      registers,
    }),
    operations: new Counter({
      name: 'chatelaine_operations_total',
      help: 'Number of finished operations, whether they were started by a command or by merging a pull request. The outcome label is "success" if the bot verified the change, and "warning" if the change was incomplete or could not be verified.',
      labelNames: ['kind', 'outcome'],
      registers,
    }),
  };
  const errors = new Counter({
    name: 'chatelaine_errors_total',
    help: 'Number of failed commands and operations, by error code.',
    labelNames: ['code'],
    registers,
  });
  const duration = new Histogram({
    name: 'chatelaine_operation_duration_seconds',
    help: 'Time from when an operation is requested until it ends. For operations of kind "set-by-hand" or "access", this includes the time spent waiting for a person to write a value or approve the request.',
    labelNames: ['kind'],
    buckets: [1, 2, 5, 10, 20, 30, 60, 120, 300, 600, 1800],
    registers,
  });
  const proof = new Histogram({
    name: 'chatelaine_proof_seconds',
    help: 'Time from when the bot writes a new secret value to Vault until it has verified that all workloads use that value. This includes the time taken to restart the workloads. Changes that could not be verified are not counted.',
    buckets: [0.5, 1, 2, 5, 10, 20, 30, 60, 120, 300, 600],
    registers,
  });
  const gauges = [...labelledGauges, ...singleGauges, ...fleetGauges].map(({ read, ...rest }) => ({
    gauge: new Gauge({ ...rest, registers }),
    read,
  }));
  for (const outcome of outcomes) {
    for (const { name: command } of commands) ended.commands.inc({ command, outcome }, 0);
    for (const { kind } of kinds) ended.operations.inc({ kind, outcome }, 0);
  }
  for (const code of errorCodes) errors.inc({ code }, 0);

  /**
   * Increments the error counter. An unknown code, which another release may have stored in an operation's journal,
   * is counted as `internal`.
   */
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
        const found = read(state);
        const series = typeof found === 'object' ? found : [[{}, found] as const];
        // Resetting a gauge without labels would set it to 0.
        if (typeof found === 'object') gauge.reset();
        else gauge.remove();
        for (const [labels, value] of series) if (value !== undefined) gauge.set(labels, Number(value));
      }
      return registry.metrics();
    },
  };
}
