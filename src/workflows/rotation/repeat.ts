/**
 * Stops a rotation or an undo from Slack if the secret changed after the request arrived. A person who sees no result
 * types the command again, and the two requests may be saved in either order, by different bot pods.
 */

import { botCommand } from '../../core/cards/bot-command.ts';
import type { Card, CommandReply } from '../../core/cards/card.ts';
import { ChatelaineError } from '../../core/errors.ts';
import type { RequestContext } from '../../engine/operation.ts';
import type { StartContext } from '../../engine/start.ts';

/** A later date comes from a wrong clock. It would stop every rotation until then. */
const maxClockSkewMs = 60_000;

const wording = {
  rotation: {
    activity: 'rotating',
    title: (target: string) => `${target} was not rotated again`,
    cause: 'Another rotation ran after you sent this command.',
  },
  undo: {
    activity: 'undoing the change to',
    title: (target: string) => `Nothing more was undone in ${target}`,
    cause: 'The secret changed after you sent this command, for example by another undo.',
  },
};

interface Change {
  readonly is: keyof typeof wording;
  readonly target: string;
  /** Reads when all that the change would replace was last changed, in milliseconds since 1970. */
  readonly changedAt: () => Promise<number | undefined> | undefined;
  readonly start: (check: Pick<StartContext, 'checkUnderLock'>) => Promise<Card | undefined>;
}

export async function startUnlessRepeated(
  { askedAt, clock }: Pick<RequestContext, 'askedAt' | 'clock'>,
  { is, target, changedAt, start }: Change,
): Promise<CommandReply> {
  if (askedAt === undefined) return { operationCard: await start({}) };
  const repeated = new ChatelaineError({
    code: 'already-at-work',
    activity: `${wording[is].activity} ${target}`,
    problem: 'it was changed after this request arrived',
    state: 'Nothing was changed.',
    next: 'No action is needed.',
  });
  const checkUnderLock = async (): Promise<void> => {
    const at = (await changedAt()) ?? 0;
    if (askedAt < at && at < clock.now() + maxClockSkewMs) throw repeated;
  };
  try {
    return { operationCard: await start({ checkUnderLock }) };
  } catch (error) {
    if (error !== repeated) throw error;
    return { card: alreadyChangedCard(wording[is], target) };
  }
}

function alreadyChangedCard({ title, cause }: (typeof wording)[Change['is']], target: string): Card {
  return {
    state: 'info',
    title: title(target),
    lines: [`${cause} Check the status to see how it ended.`],
    actions: [{ label: 'Status', command: botCommand('secret status', { target }) }],
  };
}
