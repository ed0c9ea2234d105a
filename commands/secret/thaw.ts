/** `secret thaw`: ends a freeze. */

import { z } from 'zod';
import { defineCommand } from '../../src/dispatcher/command.ts';
import { everything, FreezeScope, parseScope } from '../../src/permissions/freeze-scope.ts';
import { clearedCard, noFreezeCard, thawedCard, unreadableCard } from './thaw-cards.ts';

/** Operations that the freeze stopped don't resume. Their cards say how to run them again. */
export const thaw = defineCommand({
  name: 'secret thaw',
  notDone: () => 'Nothing was thawed',
  summary: 'End a freeze, so that the bot writes again',
  details:
    'Without a scope: the freeze of everything. Otherwise the scope as it was frozen; other freezes stay. ' +
    'What was stopped does not go on by itself.',
  examples: ['secret thaw', 'secret thaw media/**'],
  permission: 'thaw',
  writes: true,
  runsOnce: true,
  allowedWhileFrozen: true,
  args: z.object({
    scope: FreezeScope.optional().meta({
      title: 'Scope',
      description: 'as it was frozen; without it the freeze of everything',
    }),
  }),
  positional: ['scope'],
  async handler(context, { scope: typedScope }) {
    const { permissions, actor, freezes, call } = context;
    const scope = parseScope(typedScope);
    permissions.requireForFreeze(actor, 'thaw', scope);
    const answer = await freezes.thaw(scope, actor, call, scope === everything);
    if (answer.outcome === 'none') return { card: noFreezeCard(context, scope, answer.others) };
    if (answer.outcome === 'done')
      return { card: thawedCard(context, answer.thawed, await freezes.readRecent()) };
    return {
      card: answer.outcome === 'cleared' ? clearedCard(answer.rejected) : unreadableCard(answer.rejected),
    };
  },
});
