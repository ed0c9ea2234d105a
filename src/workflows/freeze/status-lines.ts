/** Describes the current freezes for status cards. */

import { formatMarkup, sentence, type Text } from '../../core/cards/card.ts';
import { quoted } from '../../core/cards/message.ts';
import { isKnownError } from '../../core/errors.ts';
import { describeDuration } from '../../core/time.ts';
import { describeWritesFirst, enforcedScope } from '../../engine/permissions/freeze-scope.ts';
import { describeUnknownCluster, describeUnreadable, unreadableRemedy } from './frozen-error.ts';
import { Freeze } from './state.ts';
import { Freezes } from './store.ts';
import { type FreezeViewer, visibleFreezes } from './visible-freezes.ts';

/** One line for each freeze that the viewer may see. If the freezes can't be read, a line says so. */
export async function freezeLines(
  freezes: Freezes,
  viewer: FreezeViewer,
  now: number,
): Promise<readonly Text[]> {
  try {
    const frozen = await freezes.read();
    if (frozen.unreadable === true)
      return [
        formatMarkup(`${sentence(describeUnreadable(frozen.rejected))} ${unreadableRemedy(frozen.rejected)}`),
      ];
    const { visible, hiddenLines } = visibleFreezes(frozen.freezes, viewer);
    const lines = visible.flatMap((freeze) => [
      freezeLine(freeze, now),
      ...(enforcedScope(freeze.scope, viewer.fleet.clusters) === freeze.scope
        ? []
        : [describeUnknownCluster(freeze.scope)]),
    ]);
    return [...lines, ...hiddenLines];
  } catch (error) {
    if (!isKnownError(error)) throw error;
    return [
      `Chatelaine can’t check whether a freeze is in effect (${error.problem}), so it is blocking all changes for now.`,
    ];
  }
}

const minuteMs = 60_000;

export function freezeLine({ scope, by, since, until, reason }: Freeze, now: number): Text {
  const age = describeDuration(now - Date.parse(since));
  return [
    `${describeWritesFirst(scope)} have been frozen by `,
    { person: by },
    ' since ',
    { time: since },
    `${now - Date.parse(since) < minuteMs ? '' : ` (${age} ago)`}. Reason: ${quoted(reason)}.`,
    ...(until === undefined ? [] : [' The freeze expires ', { time: until }, '.']),
  ];
}
