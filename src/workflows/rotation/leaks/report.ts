/** The report that follows a batch of rotations after a leak. */

import { type Card, findShellCommands, plainText, type Text } from '../../../core/cards/card.ts';
import { targetCommands } from '../../../core/cards/commands.ts';
import { quoted } from '../../../core/cards/message.ts';
import type { OperationEnd } from '../../../engine/operation.ts';
import {
  type Bullet,
  deletionLines,
  formatBullet,
  itemLabel,
  leakCoverage,
  openGroups,
  remainingManualSteps,
} from '../batch/cards.ts';
import { finalItems } from '../batch/progress.ts';
import { BatchState, isRoleItem } from '../batch/state.ts';
import { touchedLines } from '../batch/touched.ts';
import { explainItem } from '../kinds/batch-reasons.ts';

/** The longest text that every user interface, such as Slack, can show in one card without truncating it. */
const maxReportLength = 8_000;

/**
 * Builds the full report, to be copied into the incident record: names, versions, times and remaining tasks, but
 * never a value. It is posted as messages, because a file upload would require another Slack scope.
 */
export function leakReportCards(state: BatchState, { actor, requestId }: OperationEnd): readonly Card[] {
  const { scope, since, reason } = state;
  const rotations = finalItems(state);
  const waiting = rotations.filter((each) => each.state === 'waiting');
  const manual = [
    ...remainingManualSteps(state),
    ...waiting.map((each) => ({ what: itemLabel(each), next: 'Not started.' })),
  ];
  const open = openGroups(manual, state);
  const lines = [
    `Started at ${formatUtc(since)} (request ID ${requestId}).${reason === undefined ? '' : ` Reason: ${quoted(reason)}`}`,
    ...rotations
      .filter((each) => each.state === 'rotated')
      .map((each) => {
        const at = formatUtc(each.at ?? since);
        const deletion = each.hasUnprovenVersions ? '' : ` The old versions were confirmed deleted at ${at}.`;
        const result = isRoleItem(each)
          ? `Replaced at ${at}. The old password no longer works.`
          : `Replaced with a new value (v${each.version}).${deletion}`;
        return formatBullet(
          itemLabel(each),
          [result, explainItem(each), ...touchedLines([each])].filter(Boolean).join(' '),
        );
      }),
    ...deletionLines(state),
    ...(open.length === 0 ? ['Chatelaine found nothing else to replace.'] : []),
    ...open.flatMap(({ heading, items }) => [`${heading}:`, ...items.map(manualLine)]),
    leakCoverage(state),
  ];
  const parts: Text[][] = [[]];
  let length = 0;
  for (const line of lines) {
    length += plainText(line).length + 1;
    if (length > maxReportLength) {
      parts.push([]);
      length = plainText(line).length + 1;
    }
    parts.at(-1)?.push(line);
  }
  return parts.map((part, index) => ({
    state: 'info',
    title: [
      `Leak report for ${scope}${parts.length === 1 ? '' : `, part ${index + 1} of ${parts.length}`}, requested by `,
      { person: actor },
    ],
    lines: part,
  }));
}

/** Removes the markup, except that shell commands stay code, so that they are shown with the right CLI name. */
function manualLine({ text, vault }: Bullet): Text {
  const parts = findShellCommands(text).map((part) =>
    typeof part === 'string' ? part.replaceAll('`', '') : part,
  );
  return parts.length === 1 ? plainText(parts) : targetCommands(parts, { vault });
}

/** Formats a time in UTC, because the report may be read in several time zones. */
function formatUtc(time: string): string {
  return `${time.slice(0, 16).replace('T', ' ')} UTC`;
}
