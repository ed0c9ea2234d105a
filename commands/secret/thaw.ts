/** `secret thaw`: ends a freeze. */

import { z } from 'zod';
import { freezeCluster } from '../../src/dispatcher/argument-schemas.ts';
import { defineCommand } from '../../src/dispatcher/command.ts';
import { everything, FreezeScope, parseScope } from '../../src/permissions/freeze-scope.ts';
import { clearedCard, noFreezeCard, thawedCard, unreadableCard } from './thaw-cards.ts';

/** Operations that the freeze stopped don't resume. Their cards say how to run them again. */
export const thaw = defineCommand({
  name: 'secret thaw',
  notDone: () => 'Nothing was thawed',
  summary: 'Lift a freeze',
  details:
    'Use the same scope as in the freeze. Other freezes stay in place. Operations that the freeze stopped don’t resume automatically.',
  examples: ['secret thaw', 'secret thaw media/**'],
  permission: 'thaw',
  writes: true,
  runsOnce: true,
  allowedWhileFrozen: true,
  args: z.object({
    scope: FreezeScope.optional().meta({
      title: 'Scope',
      description: 'Scope of the freeze to lift (default: the freeze on everything)',
    }),
    cluster: freezeCluster('Cluster of the freeze to lift'),
  }),
  positional: ['scope'],
  async handler(context, { scope: typedScope, cluster }) {
    const { permissions, actor, freezes, call } = context;
    const scope = parseScope(typedScope, cluster);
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
