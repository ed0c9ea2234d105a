/**
 * Lists what a write to Vault affects, for grants and freezes. A new value reaches, or locks out, every holder that
 * the verdict lists, including those that the bot leaves alone.
 */

import type { QualifiedNamespace } from '../../core/names/names.ts';
import { type DeliveryState, type TargetedDelivery, touchedByDelivery } from './state.ts';

interface NamedHolder {
  readonly namespace: QualifiedNamespace;
  readonly name: string;
}

/** The holders that the delivery doesn't update. Entries that stand for an unchecked kind or cluster name no object. */
export function otherHoldersOf({ others = [] }: Pick<DeliveryState, 'others'>): readonly NamedHolder[] {
  return others.flatMap(({ namespace, name, state }) =>
    namespace === undefined || state === 'unaffected' ? [] : { namespace, name },
  );
}

/** The namespaces and objects that a freeze can cover. The caller adds the path or role. */
export function touchedByWrite(state: TargetedDelivery): readonly string[] {
  const holders = [...state.readers, ...otherHoldersOf(state)];
  return [
    ...touchedByDelivery(state),
    ...holders.flatMap(({ namespace, name }) => [namespace, `${namespace}/${name}`]),
  ];
}
