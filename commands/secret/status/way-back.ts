/** Makes `secret status` advise the version that last worked, in place of another sync. */

import { describeWayBack, wayBackActions } from '../../../src/changes/delivery/cards/way-back.ts';
import type { Card } from '../../../src/core/cards/card.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import { mayWorkOn } from '../../../src/workflows/todo/actions.ts';
import type { WorkItem } from '../../../src/workflows/todo/items.ts';

/** The items in `printed` have the advice in their own lines. */
export function withWayBack(
  context: CommandContext,
  card: Card,
  open: readonly WorkItem[],
  printed: readonly WorkItem[],
): Card {
  // Once the app has recovered, a sync is the right step.
  const all = open.filter(
    ({ kind, isBeingChecked }) => !isBeingChecked && (kind !== 'undelivered' || card.state === 'failure'),
  );
  const item = all.find(({ wayBack }) => wayBack);
  if (item?.wayBack === undefined) return card;
  const { target, wayBack } = item;
  const { lines = [], actions = [] } = card;
  const undo = mayWorkOn(context, item, 'rotate') ? wayBackActions(target, wayBack) : [];
  const rest = actions.filter(({ command }) => !['secret sync', 'secret undo'].includes(command.name));
  return {
    ...card,
    lines: printed.includes(item) ? lines : [describeWayBack(target, wayBack), ...lines],
    actions: [...undo, ...rest],
  };
}
