/** `secret thaw`: ends a freeze. */

import { z } from 'zod';
import { commandExample } from '../../../src/core/cards/message.ts';
import { everything, FreezeScope, parseScope } from '../../../src/engine/permissions/freeze-scope.ts';
import { freezeCluster } from '../../../src/interfaces/dispatcher/arguments/schemas.ts';
import { defineCommand } from '../../../src/interfaces/dispatcher/command.ts';
import { coveredBy, requireForScope, unknownScope } from '../freeze/coverage.ts';
import { clearedCard, noFreezeCard, thawedCard, unreadableCard } from './cards.ts';

const schema = z.object({
  scope: FreezeScope.optional().meta({
    title: 'Scope',
    description:
      'Namespace, secret, Vault path or pattern that was frozen. Omit this argument to lift the global freeze',
  }),
  cluster: freezeCluster('Cluster that was frozen. Only needed if the freeze was limited to one cluster'),
});

declare module '../../../src/core/cards/bot-command.ts' {
  interface CommandArguments {
    'secret thaw': z.input<typeof schema>;
  }
}

/** Operations that the freeze stopped don't resume. Their cards say how to run them again. */
export const thaw = defineCommand({
  name: 'secret thaw',
  notDone: () => 'No freeze was lifted',
  summary: 'Lift a freeze',
  details: [
    'Specify the same scope that was used to create the freeze. Other freezes stay in place.',
    `Operations that were stopped by the freeze don’t resume automatically, so you need to run them again. If a rotation had already written its new value, run ${commandExample('secret sync')} to finish it.`,
  ],
  guide: 'freezes.md',
  examples: ['secret thaw', 'secret thaw media/**'],
  permission: 'thaw',
  spansMounts: true,
  writes: true,
  runsOnce: true,
  allowedWhileFrozen: true,
  args: schema,
  positional: ['scope'],
  async handler(context, { scope: typedScope, cluster }) {
    const { actor, freezes, call } = context;
    const scope = parseScope(typedScope, cluster);
    requireForScope(context, 'thaw', scope, typedScope);
    const beforeSave = (): void => void context.reviewPlan([{ action: 'thaw', name: scope }]);
    const answer = await freezes.thaw(scope, actor, { ...call, beforeSave }, scope === everything);
    if (answer.outcome === 'none') {
      const card = noFreezeCard(context, scope, answer.others);
      // A word that `freeze` takes as it is must not lift another freeze, as a repeated thaw would.
      const isUnknown =
        answer.others.length > 0 && scope !== everything && (await coveredBy(scope, context)) === '';
      return isUnknown ? { card, unknownNames: unknownScope(typedScope) } : { card };
    }
    if (answer.outcome === 'done')
      return { card: thawedCard(context, answer.thawed, await freezes.readRecent()), outcome: 'warning' };
    if (answer.outcome === 'cleared') return { card: clearedCard(answer.rejected), outcome: 'warning' };
    return { card: unreadableCard(answer.rejected) };
  },
});
