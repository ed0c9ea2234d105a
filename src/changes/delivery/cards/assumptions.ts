/** Says which workloads were assumed to reread a mounted file, and how to restart them. */

import { botCommand } from '../../../core/cards/bot-command.ts';
import type { Inline } from '../../../core/cards/card.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import { isAssumedToReread } from '../../../core/reasons/workloads.ts';
import { plural } from '../../../core/text.ts';
import { isUpToDate, type TargetedDelivery } from '../state.ts';
import { nameWorkloads } from './workloads.ts';

/** Returns one line, or none. */
export function assumptionLines({
  target,
  readers,
  consumers,
}: TargetedDelivery): readonly (readonly Inline[])[] {
  const updated = new Set(readers.filter(isUpToDate).map(formatObjectName));
  const assumed = consumers.filter(
    (each) => isAssumedToReread(each.reason) && each.readers.some((name) => updated.has(name)),
  );
  if (assumed.length === 0) return [];
  const what = plural(
    assumed.length,
    'rereads its mounted file, and didn’t restart it',
    'reread their mounted files, and didn’t restart them',
  );
  return [
    [
      `Chatelaine assumed that ${nameWorkloads(assumed)} ${what}. An app that reads the file only when it starts still has the old value. To restart it, run `,
      botCommand('secret sync', { target, restart: true }),
      '.',
    ],
  ];
}
