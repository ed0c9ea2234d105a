/** What an operation that delivers a value does after its final card. */

import type { Card } from '../../core/cards/card.ts';
import type { OperationEnd, OperationWatch } from '../../engine/operation.ts';
import { notificationOf } from '../../engine/operation-message.ts';
import { isWatched, verdictsOf, watchPods } from './pods/watch.ts';
import { type DeliveryState, isBroken } from './state.ts';

const watch: OperationWatch<DeliveryState> = {
  durationMs: ({ consumers, watchMs = 0 }) => (consumers.some(isWatched) ? watchMs : 0),
  verdicts: verdictsOf,
  async findChange(context, timeoutMs) {
    const consumers = await watchPods(context, context.state.consumers, timeoutMs);
    return consumers && { consumers };
  },
};

/** The card may have been green before the failure, and an edit notifies nobody. */
function repliesAtEnd(state: DeliveryState, { card, actor }: OperationEnd): readonly Card[] {
  return isBroken(state) ? [notificationOf(card, actor)] : [];
}

/** Spread this into the operation's definition. */
export const afterDelivery = { watch, repliesAtEnd };
