/** Hides the parts of a delivery that the requester may not see. */

import { namespaceOf } from '../../core/names/names.ts';
import type { OperationStatus } from '../../engine/operation.ts';
import { isVisible, type Visibility } from '../verdict/inventory.ts';
import type { TargetedDelivery } from './state.ts';

/** Returns a test for whether the requester may see a namespace. They always see that of the secret that they named. */
export function visibilityFor(
  { target }: Pick<TargetedDelivery, 'target'>,
  { maySee = () => true }: Pick<OperationStatus, 'maySee'>,
): Visibility {
  return (namespace) => namespace === namespaceOf(target) || maySee(namespace);
}

/**
 * Returns the state without the objects that the requester may not see. Use the result only for message text. Whether
 * the delivery succeeded must be decided from the whole state.
 */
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
