/** The home page's cards about failing workloads. */

import { formatWorkload } from '../../../changes/delivery/state.ts';
import { botCommand } from '../../../core/cards/bot-command.ts';
import type { Card } from '../../../core/cards/card.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import { nameOrCount, plural } from '../../../core/text.ts';
import { distinctWorkloads } from '../../../workflows/todo/app-notes.ts';
import type { Overview } from '../../../workflows/todo/overview.ts';

const maxNamed = 5;

/** Leaves out pod names and restart counts, which would make the page change constantly. */
export function workloadCards(overviews: readonly Overview[]): readonly Card[] {
  const failing = distinctWorkloads(overviews.flatMap((each) => each.failing));
  const [first] = failing;
  if (first === undefined) return [];
  const names = failing.map(({ workload }) => formatWorkload(workload));
  const uses = failing
    .slice(0, maxNamed)
    .map(
      ({ workload, reader }) => `${formatWorkload(workload)} uses the secret ${formatObjectName(reader)}.`,
    );
  return [
    {
      state: 'failure',
      title: `${nameOrCount(names, 'workload')} ${plural(names.length, 'is', 'are')} failing`,
      lines: uses,
      actions: [
        failing.length === 1
          ? {
              label: 'Status',
              command: botCommand('secret status', { target: formatObjectName(first.reader) }),
            }
          : { label: 'List failing secrets', command: botCommand('secret list', { failing: true }) },
      ],
    },
  ];
}
