/** Chooses the step that a person has to take about the holders of a leaked value, for the to-do list. */

import { KeyName, type VaultPath } from '../../core/names/names.ts';
import type { Reason } from '../../core/reasons/reason.ts';
import type { LeakHold } from '../../keys/metadata/leak-holds.ts';
import { copyKeyOf } from '../delivery/other-holders.ts';
import type { PlanContext } from '../delivery/plan/context.ts';
import { allConsumers, type Recipients } from '../delivery/plan/recipients.ts';
import { formatWorkload, type OtherHolder } from '../delivery/state.ts';
import { isRestartedByHand } from '../holders/workload-values.ts';
import { findDeliveredKeys } from '../write/delivered-keys.ts';
import type { LeakDelivery } from './holders.ts';

type Step = Exclude<LeakHold['waitsFor'], 'copy'>;

/** A holder with any other reason needs a sync, or a repair that the sync's result names. */
const waitsFor: Readonly<Partial<Record<Reason['code'], Step>>> = {
  'unwatched-pods': 'pod',
  'unwatched-mount': 'pod',
  'key-not-delivered': 'manifest',
  'no-workload-found': 'confirmation',
  'read-by-resource': 'confirmation',
  'passes-on-leaked-value': 'confirmation',
  'leaked-key-unread': 'confirmation',
};

function stepFor({ reason }: OtherHolder): Step | undefined {
  return reason && waitsFor[reason.code];
}

/** A confirmation closes the leak, so it is only asked for once everything that the bot can see has the replacement. */
export async function findHold(
  context: PlanContext,
  delivery: LeakDelivery,
  { path, key }: { readonly path: VaultPath; readonly key: KeyName },
  { holders, recipients }: { readonly holders: readonly OtherHolder[]; readonly recipients: Recipients },
): Promise<LeakHold | undefined> {
  const [copy] = holders.flatMap((each) => KeyName.safeParse(copyKeyOf(each)).data ?? []);
  if (copy !== undefined) return { waitsFor: 'copy', copy };
  if (holders.some((each) => stepFor(each) === 'manifest')) return { waitsFor: 'manifest' };
  if (holders.some((each) => stepFor(each) === 'pod') || needsRestartByHand(delivery, recipients))
    return { waitsFor: 'pod' };
  if (holders.length === 0 || holders.some((each) => stepFor(each) !== 'confirmation')) return undefined;
  const visible = {
    ...delivery,
    others: delivery.others?.filter((each) => stepFor(each) !== 'confirmation'),
  };
  const isDelivered =
    recipients.readers.length === 0 ||
    (await findDeliveredKeys(context, visible, { path, keys: [key] }, delivery.unknown)).length > 0;
  return isDelivered ? { waitsFor: 'confirmation' } : undefined;
}

function needsRestartByHand({ consumers }: LeakDelivery, recipients: Recipients): boolean {
  const outdated = consumers.filter(({ outdated: isOutdated }) => isOutdated).map(formatWorkload);
  return allConsumers(recipients).some(
    (each) => isRestartedByHand(each) && outdated.includes(formatWorkload(each.workload)),
  );
}
