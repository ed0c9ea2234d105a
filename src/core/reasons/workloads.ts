/** Why a workload isn't restarted, or isn't known to have a value. */

import { z } from 'zod';
import { naming } from './phrase.ts';
import { withParameters } from './table.ts';

/** Why the bot can't tell which value a workload has. A workload with one of these reasons is unverifiable. */
const workloadDoubts = {
  'restarted-in-same-second': {
    it: 'restarted in the same second that the value was written, so it may have either the old or the new value',
  },
  'no-restart-seen': {
    it: 'may still be using the old value, because Chatelaine can’t tell whether it started before or after its Secret changed',
  },
  'may-not-reread': {
    it: 'may still be using the old value, because it isn’t known to reread its mounted file, and hasn’t restarted since the change',
  },
  'vault-not-restarted': {
    it: 'runs a Vault server, which a restart could seal, and isn’t known to reread its mounted file. Reload or restart it yourself',
  },
};

const SharedBudget = z.strictObject({ preventedBy: z.enum(['reloader', 'server']).optional() });

function describeTurns({ preventedBy }: z.infer<typeof SharedBudget>): string {
  if (preventedBy === undefined) return 'takes turns with the other workloads under its PodDisruptionBudget';
  const cause = preventedBy === 'server' ? 'the server refuses their old value' : 'Reloader doesn’t wait';
  return `may be down together with the other workloads under its PodDisruptionBudget, because ${cause}`;
}

export const workloadReasons = {
  // It needs no restart.
  'reads-on-next-run': { verb: 'reads the new value on its next run' },
  'run-by-reloader': {
    it: 'has a Reloader annotation, so Reloader starts an extra Job as soon as the Secret changes',
  },
  'reads-at-pod-start': { verb: 'reads the value when a pod starts' },
  /** Only stored journals have `isAssumed`. */
  'file-updates': withParameters({ isAssumed: z.literal(true).optional() }, ({ isAssumed }) => ({
    verb: isAssumed
      ? 'isn’t restarted, on the assumption that it rereads its mounted file'
      : 'doesn’t need a restart, because its mounted file updates within a few minutes',
  })),
  'keys-unchanged': { verb: 'doesn’t use the keys that changed' },
  'kept-old-value': {
    verb: 'doesn’t need a restart, because its pods never got the value that was undone',
  },
  'scaled-to-zero': { it: 'is scaled to 0: its next pod reads the new value' },
  'not-scheduled': { it: 'isn’t scheduled on any node' },

  // A restart wouldn't work.
  paused: { it: 'is paused' },
  suspended: { it: 'is suspended: Flux won’t apply changes until it is resumed' },
  'on-delete-strategy': {
    its: 'update strategy is OnDelete, so pods are only replaced when you delete them',
  },
  partitioned: { its: 'rolling update has a partition, so pods with a lower ordinal keep the old value' },
  'template-of-rollout': withParameters(
    { rollout: z.string() },
    ({ rollout }) =>
      `Rollout ${rollout} uses its pod template, so restarting it would start an update. Delete its pods yourself`,
  ),
  'upgraded-at-interval': withParameters({ interval: z.string().optional() }, ({ interval }) =>
    naming(
      (object) =>
        `Flux will upgrade ${object} at the next reconciliation${interval === undefined ? '' : `, within ${interval}`}`,
    ),
  ),

  // During a delivery.
  'single-replica': withParameters({ budget: SharedBudget.optional() }, ({ budget }) => ({
    it: `has one replica, so it is unavailable during the restart${budget ? `, and ${describeTurns(budget)}` : ''}`,
  })),
  'shares-budget': withParameters(SharedBudget.shape, (budget) => ({ it: describeTurns(budget) })),
  'secret-unchanged': { verb: 'keeps the previous value because its Secret has not synced the new version' },
  'reloader-idle': { was: 'not restarted by Reloader' },
  'restart-unwatched': withParameters(
    { error: z.string() },
    ({ error }) => `Chatelaine can’t monitor the restart, because ${error}`,
  ),
  'restart-denied': withParameters({ error: z.string(), advice: z.string() }, ({ error, advice }) => ({
    was: `not restarted because ${error}. ${advice}`,
  })),
  'workload-deleted': { it: 'was deleted during the operation' },

  ...workloadDoubts,
};

/** Whether the reason means that the workload may have either value. */
export function isWorkloadDoubt(reason: { readonly code: string } | undefined): boolean {
  return reason !== undefined && (reason.code in workloadDoubts || reason.code === 'pods-unreadable');
}

/** Whether the reason means that the bot can't replace the workload's running pods. */
export function keepsPodsRunning(reason: { readonly code: string } | undefined): boolean {
  return ['paused', 'on-delete-strategy', 'partitioned', 'template-of-rollout'].includes(reason?.code ?? '');
}
