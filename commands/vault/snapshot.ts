/** `vault snapshot`: takes a Raft snapshot now. */

import { z } from 'zod';
import { type ChatelaineError, errorBeforeChange } from '../../src/core/errors.ts';
import { formatObjectName } from '../../src/core/names/names.ts';
import { shownVaultName } from '../../src/core/ports/fleet.ts';
import { start } from '../../src/engine/start.ts';
import { takeSnapshot } from '../../src/features/snapshots/snapshot/snapshot.ts';
import { defineCommand } from '../../src/interfaces/dispatcher/command.ts';

/** Longer than the Job may run (activeDeadlineSeconds), so that the bot sees the Job end. */
const waitMs = 16 * 60_000;

const schema = z.object({});

declare module '../../src/core/cards/bot-command.ts' {
  interface CommandArguments {
    'vault snapshot': z.input<typeof schema>;
  }
}

/** Starts the Job that the CronJob would create. The bot never has access to the snapshot. */
export const snapshot = defineCommand({
  name: 'vault snapshot',
  notDone: () => 'No snapshot was taken',
  summary: 'Take a Raft snapshot of Vault',
  details: [
    'Creates a Job from the snapshot CronJob and waits for the Job to finish. Chatelaine has no access to the contents of the snapshot.',
    'If several Vaults are configured, the snapshot covers only the main Vault.',
    'This command works even while changes are frozen.',
  ],
  guide: 'snapshots.md',
  examples: ['vault snapshot'],
  permission: 'snapshot',
  writes: true,
  // A snapshot changes no secret, and is needed most while everything is frozen.
  allowedWhileFrozen: true,
  args: schema,
  positional: [],
  async handler(context) {
    const { snapshots, fleet } = context;
    if (snapshots === undefined) throw notConfigured();
    const vault = shownVaultName(fleet, fleet.main.vault);
    const state = { cronJob: formatObjectName(snapshots.cronJob), waitMs, ...(vault && { vault }) };
    const lock = { key: 'snapshot', what: 'taking a Vault snapshot' };
    return { operationCard: await start(context, takeSnapshot, state, [lock]) };
  },
});

function notConfigured(): ChatelaineError {
  return errorBeforeChange({
    code: 'config-invalid',
    activity: 'requesting a snapshot',
    problem: 'no snapshot CronJob is configured',
    next: 'Set `snapshots.enabled` in the Helm values. If you already have your own CronJob, specify it in `config.recovery.snapshots` instead.',
  });
}
