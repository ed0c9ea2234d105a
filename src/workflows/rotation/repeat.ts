/**
 * Stops a rotation from Slack if the secret was rotated after the request arrived. A person who sees no result types
 * the command again, and the two requests may be saved in either order, by different bot pods.
 */

import { botCommand } from '../../core/cards/bot-command.ts';
import type { Card, CommandReply } from '../../core/cards/card.ts';
import { ChatelaineError } from '../../core/errors.ts';
import type { RequestContext } from '../../engine/operation.ts';
import type { StartContext } from '../../engine/start.ts';

/** A later date comes from a wrong clock. It would stop every rotation until then. */
const maxClockSkewMs = 60_000;

interface Rotation {
  readonly target: string;
  /** Reads when all that the rotation would replace was last rotated, in milliseconds since 1970. */
  readonly rotatedAt: () => Promise<number | undefined> | undefined;
  readonly start: (check: Pick<StartContext, 'checkUnderLock'>) => Promise<Card | undefined>;
}

export async function startUnlessRepeated(
  { askedAt, clock }: Pick<RequestContext, 'askedAt' | 'clock'>,
  { target, rotatedAt, start }: Rotation,
): Promise<CommandReply> {
  if (askedAt === undefined) return { operationCard: await start({}) };
  const repeated = new ChatelaineError({
    code: 'already-at-work',
    activity: `rotating ${target}`,
    problem: 'it was rotated after this request arrived',
    state: 'Nothing was changed.',
    next: 'No action is needed.',
  });
  const checkUnderLock = async (): Promise<void> => {
    const at = (await rotatedAt()) ?? 0;
    if (askedAt < at && at < clock.now() + maxClockSkewMs) throw repeated;
  };
  try {
    return { operationCard: await start({ checkUnderLock }) };
  } catch (error) {
    if (error !== repeated) throw error;
    return { card: alreadyRotatedCard(target) };
  }
}

function alreadyRotatedCard(target: string): Card {
  return {
    state: 'info',
    title: `${target} was not rotated again`,
    lines: ['Another rotation ran after you sent this command. Check the status to see how it ended.'],
    actions: [{ label: 'Status', command: botCommand('secret status', { target }) }],
  };
}
