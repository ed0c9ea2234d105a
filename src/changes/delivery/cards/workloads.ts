/** Names the workloads of a delivery in the sentences of a card. */

import type { Field } from '../../../core/cards/card.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import { isReconciled, reconcilerOf } from '../../../core/ports/workloads.ts';
import { nameOrCount, plural } from '../../../core/text.ts';
import type { Verdict } from '../../verdict/verdict.ts';
import { type ConsumerProgress, type DeliveryState, formatWorkload, type ReaderProgress } from '../state.ts';

/**
 * Returns the sentences that say where a successful delivery put the value. They say "live" only if a running
 * workload was verified, and never of a Secret without workloads. `version` is a name such as `v8`.
 */
export function describeDelivered(
  state: DeliveryState,
  { verifiedWorkloads }: Verdict,
  version?: string,
): string {
  const unused = new Set(state.others?.flatMap(({ syncedBy = [] }) => syncedBy));
  const { live = [], synced = [] } = Object.groupBy(state.readers.map(formatObjectName), (name) =>
    verifiedWorkloads > 0 && !unused.has(name) ? 'live' : 'synced',
  );
  const sentences = [
    live.length > 0 &&
      `${version?.replace(/^v/, 'Version ') ?? 'The new value'} is live in ${nameOrCount(live, 'ExternalSecret')}.`,
    synced.length > 0 && `Synced ${version ?? 'the new value'} to ${nameOrCount(synced, 'ExternalSecret')}.`,
  ];
  return `${sentences.filter(Boolean).join(' ')}${describeRestarts(state)}`;
}

/** Returns a sentence with a leading space, such as ` Restarted media/jellyfin.` */
export function describeRestarts({
  readers,
  consumers,
}: Pick<DeliveryState, 'readers' | 'consumers'>): string {
  const done = consumers.filter(({ by, state }) => by !== 'nobody' && state === 'ready');
  const started = done.filter(({ by }) => by === 'kubelet');
  const { restarted, reconciled } = partitionByAction(done.filter(({ by }) => by !== 'kubelet'));
  const others = [
    started.length === 0 ? '' : ` ${nameWorkloads(started)} ${plural(started.length, 'is', 'are')} running.`,
    reconciled.length === 0 ? '' : ` ${nameDeployers(reconciled)} reconciled ${nameWorkloads(reconciled)}.`,
  ].join('');
  if (restarted.length === 0) return others;
  const names = nameOrCount(restarted.map(formatObjectName), 'workload');
  const isSame = names === nameOrCount(readers.map(formatObjectName), 'ExternalSecret');
  return ` Restarted ${isSame && !names.includes(' ') ? 'the workload' : names}.${others}`;
}

type Consumers = readonly ConsumerProgress[];

/** Separates workloads whose pods restart from objects that a deployer, such as Flux, reconciles with the new value. */
export function partitionByAction(consumers: Consumers): {
  readonly restarted: Consumers;
  readonly reconciled: Consumers;
} {
  return {
    restarted: consumers.filter(({ kind }) => !isReconciled(kind)),
    reconciled: consumers.filter(({ kind }) => isReconciled(kind)),
  };
}

/** Names the deployers that reconcile these consumers, such as `Flux`. */
export function nameDeployers(consumers: Consumers): string {
  return [...new Set(consumers.flatMap(({ kind }) => reconcilerOf(kind)?.deployer ?? []))].join(' and ');
}

/**
 * Names or counts the consumers: `Deployment media/sonarr and Deployment media/radarr`, `5 workloads` or `40
 * Kustomizations`.
 */
export function nameWorkloads(consumers: Consumers): string {
  const [kind, another] = new Set(consumers.map((each) => each.kind));
  const isOneReconciledKind = kind !== undefined && another === undefined && isReconciled(kind);
  return nameOrCount(consumers.map(formatWorkload), isOneReconciledKind ? kind : 'workload');
}

/** Lists the ExternalSecrets and workloads that a new value affects, for the user who is about to enter it. */
export function affectedFields(
  readers: readonly ReaderProgress[],
  consumers: readonly ConsumerProgress[],
): readonly Field[] {
  const used = consumers.map((each) => `${formatWorkload(each)} (${each.uses.join(', ')})`);
  return [
    {
      label: 'Read by',
      value:
        readers.length === 0 ? 'no ExternalSecret in this cluster' : readers.map(formatObjectName).join(', '),
    },
    { label: 'Used by', value: used.length === 0 ? 'no workloads found' : used.join(', ') },
  ];
}
