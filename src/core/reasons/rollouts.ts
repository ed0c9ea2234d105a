/** Why a workload's controller didn't finish a rollout, or Flux didn't finish a reconciliation. */

import { z } from 'zod';
import { count, plural } from '../text.ts';
import { clauseOf, naming } from './phrase.ts';
import { AwaitedPod, describeAwaited } from './pods.ts';
import { phraseIn, type ReasonIn, schemaOfReasons, withParameters } from './table.ts';

const PodCounts = z.object({ desired: z.int(), updated: z.int(), available: z.int(), oldPods: z.int() });

export type PodCounts = z.infer<typeof PodCounts>;

function describeCounts({ desired, updated, available, oldPods }: PodCounts): string {
  const rest =
    oldPods === 0
      ? `${available} available`
      : `${oldPods} old ${plural(oldPods, 'pod', 'pods')} still running`;
  return `${updated} of ${desired} new pods created, ${rest}`;
}

const describeOldPods = (oldPods: number): string => `${count(oldPods, 'old pod')} still running`;

/** What an unfinished rollout is waiting for. */
const progress = {
  'rollout-status-unknown': { its: 'rollout status is unknown' },
  'rollout-not-started': 'the rollout hasn’t started',
  'change-not-observed': 'the controller hasn’t picked up the change',
  'change-not-observed-by-argo': 'the Argo Rollouts controller hasn’t picked up the change',
  'creating-pods': withParameters(PodCounts.shape, describeCounts),
  'replacing-pods': withParameters(
    { desired: z.int(), updated: z.int() },
    ({ desired, updated }) => `${updated} of ${desired} pods replaced`,
  ),
  'evicting-pods': withParameters({ oldPods: z.int() }, ({ oldPods }) => describeOldPods(oldPods)),
  'new-pods-not-ready': { its: 'new pods aren’t ready' },
  'not-settled': { its: 'pods didn’t keep running for the settle time' },
  'update-paused': { its: 'update is paused, and the stable pods keep the old value until it is promoted' },
  'deployment-paused': withParameters({ isByReloader: z.boolean() }, ({ isByReloader }) => ({
    it: isByReloader
      ? 'is paused by Reloader, which will resume it after its pause period. Until then, its pods keep the old value'
      : 'is paused, and its pods keep the old value until it is resumed',
  })),
  'dependencies-not-ready': 'Flux is waiting for its dependencies to become ready',
  'values-error': naming(
    (object) =>
      `Flux can’t read the values of ${object} (ValuesError). A Secret or key may be missing, or a value may have a comma. For such a value, set \`literal: true\` in its \`valuesFrom\` entry`,
  ),
  'not-reconciled-yet': naming((object) => `Flux has not reconciled ${object} with the new value yet`),
};

export type RolloutProgress = ReasonIn<typeof progress>;

export function isPaused({ code }: RolloutProgress): boolean {
  return code === 'update-paused' || code === 'deployment-paused';
}

export const rolloutReasons = {
  ...progress,
  'rollout-timed-out': withParameters(
    { ready: z.int(), wanted: z.int(), progress: schemaOfReasons(progress), awaited: AwaitedPod.optional() },
    (reason) => ({
      its: `rollout timed out with ${reason.ready} of ${reason.wanted} replicas ready (${clauseOf(phraseIn(progress, reason.progress))})${describeAwaited(reason.awaited)}`,
    }),
  ),
  'progress-deadline-exceeded': withParameters(
    { ...PodCounts.shape, awaited: AwaitedPod.optional() },
    (reason) => ({
      its: `new pods were not ready in time: ${describeCounts(reason)} (ProgressDeadlineExceeded)${describeAwaited(reason.awaited)}`,
    }),
  ),
  'restart-at-reverted': withParameters(
    { oldPods: z.int() },
    ({ oldPods }) =>
      `spec.restartAt was reverted, with ${describeOldPods(oldPods)}. If it is set in Git, remove it there (RestartReverted)`,
  ),
  'restart-canceled': withParameters(
    { oldPods: z.int() },
    ({ oldPods }) =>
      `a change to the Rollout canceled the restart, with ${describeOldPods(oldPods)} (RestartCanceled)`,
  ),
  'update-aborted': {
    its: 'update was aborted, so the stable pods still have the old value (RolloutAborted)',
  },
  /** `message` is from the object's status. */
  'argo-rollout-failed': withParameters(
    { status: z.enum(['InvalidSpec', 'Degraded']), message: z.string() },
    ({ status, message }) => `Argo Rollouts reports “${message}” (${status})`,
  ),
  'reconcile-failed': withParameters({ message: z.string() }, ({ message }) =>
    naming((object) => `Flux could not apply ${object}: ${message}`),
  ),
};
