/** Says which workloads were assumed to reread a mounted file, and how to restart them. */

import { botCommand } from '../../../core/cards/bot-command.ts';
import type { Inline } from '../../../core/cards/card.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import { isAssumedToReread, keepsPodsRunning } from '../../../core/reasons/workloads.ts';
import { nameOrCount, plural } from '../../../core/text.ts';
import { formatWorkload, isUpToDate, type TargetedDelivery } from '../state.ts';
import { nameWorkloads } from './workloads.ts';

/** Returns one line, or none. */
export function assumptionLines({
  target,
  readers,
  consumers,
}: TargetedDelivery): readonly (readonly Inline[])[] {
  const updated = new Set(readers.filter(isUpToDate).map(formatObjectName));
  const reached = consumers.filter((each) => each.readers.some((name) => updated.has(name)));
  const assumed = reached.filter(({ reason }) => isAssumedToReread(reason));
  const stuck = describeUnrestarted(
    reached
      .filter(
        ({ uses, reason, outdated }) => uses.includes('volume') && keepsPodsRunning(reason) && !outdated,
      )
      .map(formatWorkload),
  );
  if (assumed.length === 0) return stuck.map((each) => [each]);
  const what = plural(
    assumed.length,
    'rereads its mounted file, and didn’t restart it',
    'reread their mounted files, and didn’t restart them',
  );
  return [
    [
      `Chatelaine assumed that ${nameWorkloads(assumed)} ${what}. An app that reads the file only when it starts still has the old value. To restart it, run `,
      botCommand('secret sync', { target, restart: true }),
      ['.', ...stuck].join(' '),
    ],
  ];
}

/** Returns a warning about workloads that mount a value, unless there are none. */
export function describeUnrestarted(workloads: readonly string[]): readonly string[] {
  if (workloads.length === 0) return [];
  return [
    `Chatelaine can’t restart ${nameOrCount(workloads, 'workload')}, which may seem to work while still using the old value. Restart ${plural(workloads.length, 'it', 'them')} yourself before you revoke that value.`,
  ];
}
