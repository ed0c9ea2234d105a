/** `secret thaw`: ends a freeze. */

import { z } from 'zod';
import type { Card } from '../../src/core/card.ts';
import { describeDuration } from '../../src/core/time.ts';
import type { CommandContext } from '../../src/dispatcher/command.ts';
import { defineCommand } from '../../src/dispatcher/command.ts';
import { thawCommand } from '../../src/freeze/frozen-error.ts';
import type { Thawed } from '../../src/freeze/state.ts';
import { freezeLine } from '../../src/freeze/status-lines.ts';
import {
  describeWrites,
  describeWritesFirst,
  everything,
  FreezeScope,
  parseScope,
} from '../../src/permissions/freeze-scope.ts';
import { clearedCard, nameOf, noFreezeCard, overlaps, unreadableCard } from './thaw-cards.ts';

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
    if (answer.outcome === 'done') return { card: await doneCard(context, answer.thawed) };
    return {
      card: answer.outcome === 'cleared' ? clearedCard(answer.rejected) : unreadableCard(answer.rejected),
    };
  },
});

async function doneCard({ freezes, clock }: CommandContext, { freeze, at }: Thawed): Promise<Card> {
  const frozen = await freezes.readRecent();
  const others = frozen.unreadable === true ? [] : frozen.freezes;
  const lasted = describeDuration(Date.parse(at) - Date.parse(freeze.since));
  const overlapping = others.find(({ scope }) => overlaps(scope, freeze.scope));
  return {
    state: overlapping === undefined ? 'success' : 'warning',
    title:
      overlapping === undefined
        ? `${describeWritesFirst(freeze.scope)} are allowed again`
        : `The freeze of ${nameOf(freeze.scope)} has ended, but ${describeWrites(overlapping.scope)} are still frozen`,
    lines: [
      ...others.map((each) => freezeLine(each, clock.now())),
      'If the freeze stopped a command of yours, run that again.',
    ],
    ...(overlapping === undefined
      ? {}
      : { actions: [{ label: 'Thaw that, too', command: thawCommand(overlapping.scope) }] }),
    details: [[`Frozen for ${lasted} by `, { person: freeze.by }, `: “${freeze.reason}”.`]],
  };
}
