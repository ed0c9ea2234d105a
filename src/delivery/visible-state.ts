/** Hides the parts of a delivery that the requester may not see. */

import { namespaceOf } from '../core/names.ts';
import type { OperationStatus } from '../engine/operation.ts';
import type { Visibility } from '../verdict/inventory-cards.ts';
import { isVisible } from '../verdict/inventory-cards.ts';
import type { TargetedDelivery } from './state.ts';

/** The requester always sees the namespace of the secret that they named. */
export function visibilityFor(
  { target }: Pick<TargetedDelivery, 'target'>,
  { maySee = () => true }: Pick<OperationStatus, 'maySee'>,
): Visibility {
  return (namespace) => namespace === namespaceOf(target) || maySee(namespace);
}

/** Use the result only for wording. A verdict must come from the whole state. */
export function visibleState<State extends TargetedDelivery>(state: State, canSee: Visibility): State {
  const keep = (each: { readonly namespace?: string | undefined }): boolean => isVisible(each, canSee);
  return {
    ...state,
    readers: state.readers.filter(keep),
    databaseUsers: state.databaseUsers.filter(keep),
    consumers: state.consumers.filter(keep),
    others: state.others?.filter(keep),
  };
}
