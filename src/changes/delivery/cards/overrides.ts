/** Offers to confirm the overrides that keep a delivery from being verified. */

import { botCommand } from '../../../core/cards/bot-command.ts';
import type { Action } from '../../../core/cards/card.ts';
import type { Holder } from '../../verdict/inventory.ts';

/** As many as a card has room to explain. */
const maxButtons = 3;

export function ownValueActions(holders: readonly Pick<Holder, 'reason'>[]): readonly Action[] {
  return holders
    .flatMap(({ reason }): readonly Action[] => {
      if (reason?.code !== 'variable-overridden' || reason.confirm === undefined) return [];
      const { variable, confirm } = reason;
      const command = botCommand('secret policy', { ...confirm, variable, ownValue: true });
      return [{ label: `Confirm that ${confirm.workload} has its own ${variable}`, command }];
    })
    .slice(0, maxButtons);
}
