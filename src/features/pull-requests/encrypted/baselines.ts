/**
 * Keeps the state of the workloads that Reloader or Flux update as soon as the Secret changes. Flux may apply a merge
 * before the bot hears of it. With a baseline from afterwards, the bot would restart them a second time.
 */

import { narrowToKeys } from '../../../changes/delivery/plan/affected-workloads.ts';
import { planConsumers, type SecretConsumer } from '../../../changes/delivery/plan/restart-decision.ts';
import { type ConsumerProgress, formatWorkload, isOnlyWatched } from '../../../changes/delivery/state.ts';
import { recordRolloutBaselines, workloadNameOf } from '../../../changes/delivery/steps/prepare.ts';
import type { Call } from '../../../core/async/call.ts';
import { attempt } from '../../../core/async/interruption.ts';
import { startedAfter } from '../../../core/ports/pods.ts';
import type { Context } from '../../../engine/operation.ts';
import {
  type ChangedSecret,
  type EncryptedChange,
  maxBaselines,
} from '../../../workflows/proposals/encrypted.ts';

type Reader = Pick<Context, 'workloads' | 'clock' | 'call'>;

export function consumersOf(
  { workloads }: Pick<Reader, 'workloads'>,
  secrets: readonly ChangedSecret[],
): readonly SecretConsumer[] {
  return secrets.flatMap(({ namespace, name, keys }) =>
    workloads.workloadsUsing(namespace, name).flatMap((each) => {
      const workload = narrowToKeys(each, keys);
      return workload === undefined ? [] : { workload, reader: { namespace, name, targetSecret: name } };
    }),
  );
}

/** The limits only decide how the pods' earlier health is described. */
const usualLimits = { settleMs: 30_000, rolloutMs: 300_000 };

export function readBaselines(
  { workloads, clock, call }: Reader,
  consumers: ConsumerProgress[],
  within: (milliseconds: number) => Call = () => call,
): Promise<ConsumerProgress[]> {
  return recordRolloutBaselines({ workloads, clock, call, within, state: { ...usualLimits, consumers } });
}

/** Keeps the earlier baselines if the cluster can't be read. */
export async function withFreshBaselines(reader: Reader, change: EncryptedChange): Promise<EncryptedChange> {
  if (change.manual !== undefined) return change;
  return attempt(reader.call, async () => {
    const planned = planConsumers(consumersOf(reader, change.secrets), {
      mode: 'needed',
      allowed: () => true,
      policyStatusOf: () => ({ state: 'enforced' }),
    });
    const read = await readBaselines(reader, planned.filter(isOnlyWatched).slice(0, maxBaselines));
    return { ...change, baselines: read.filter(({ ticket }) => ticket !== undefined) };
  }).recover(() => change);
}

/**
 * Gives each consumer its earlier baseline, unless a rollout has begun since then and before `changedAfter`. Threat:
 * that rollout is taken for Reloader's, although its pods have the old value.
 */
export function withEarlierBaselines(
  { workloads, call }: Reader,
  consumers: readonly ConsumerProgress[],
  earlier: readonly ConsumerProgress[],
  changedAfter: number,
): Promise<ConsumerProgress[]> {
  const isOutdated = (old: ConsumerProgress): Promise<boolean> =>
    attempt(call, async () => {
      const pods = await workloads.pods(workloadNameOf(old), call);
      return pods.some(
        ({ revision = '', createdAt }) =>
          !old.before?.revisions.includes(revision) && startedAfter(createdAt, changedAfter) === 'no',
      );
    }).recover(() => true);
  return Promise.all(
    consumers.map(async (consumer) => {
      const old = earlier.find(
        (each) => formatWorkload(each) === formatWorkload(consumer) && each.by === consumer.by,
      );
      if (old === undefined || consumer.state !== 'waiting' || (isOnlyWatched(old) && !old.ticket))
        return consumer;
      if (old.by !== 'flux' && (await isOutdated(old))) return consumer;
      return { ...consumer, before: old.before, ticket: old.ticket };
    }),
  );
}
