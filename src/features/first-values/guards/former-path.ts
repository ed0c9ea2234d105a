/** The guard against a second set of values for an app that was moved, or whose path is mistyped. */

import { botCommand } from '../../../core/cards/bot-command.ts';
import type { Guard } from '../../../workflows/gate/guard.ts';
import { findFormerPaths } from '../move-in/former-paths.ts';

/** A finding names no path, because its note can end up in a channel. */
export const formerPath: Guard = async ({ creations, target }, context) => {
  const lacks = creations.filter(({ copies }) => copies === undefined);
  const { found, gaps } = await findFormerPaths(context, lacks, 'change');
  if (found.length === 0 && gaps.length > 0) {
    // Other gaps last, so a question about them would come with every new app.
    if (gaps.includes('vault') && lacks.some(({ generated }) => generated.length > 0))
      return [{ code: 'former-paths-unchecked', subject: target, names: [] }];
    context.addNote?.('former-paths-unchecked');
  }
  const instead = { label: 'Find its old values', command: botCommand('secret new', { target }) };
  return found.flatMap(({ fills }) =>
    fills.map((subject) => ({ code: 'former-path', subject, names: [], instead })),
  );
};
