/** The answer of `secret history` about paths that nothing reads. */

import { historyFacts, limitLines, versionTimeline } from '../../../../commands/secret/history.ts';
import type { CommandReply } from '../../../core/cards/card.ts';
import type { CommandContext } from '../../../interfaces/dispatcher/command.ts';
import { describeUnread, findUnreadInstead, namePath, pathFacts } from './list.ts';

export async function unreadHistory(
  routed: CommandContext,
  target: string,
  error: unknown,
): Promise<CommandReply> {
  const mounts = await findUnreadInstead(routed, target, error);
  const { state, title, lines = [] } = describeUnread(mounts).card;
  const all = mounts.flatMap(({ context, found }) => found.map((each) => ({ ...each, context })));
  const versions = all.flatMap(({ context, path, metadata }) => [
    `${namePath(context, path)}:`,
    ...versionTimeline(metadata, false),
    ...limitLines(metadata),
  ]);
  return {
    card: { state, title, lines: [...lines, ...versions] },
    facts: () => ({
      paths: all.map(({ context, path, metadata }) => ({
        ...pathFacts(context, path),
        ...historyFacts(metadata),
      })),
    }),
  };
}
