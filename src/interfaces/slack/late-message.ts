/**
 * Offers a button instead of running a command from a message that Slack delivered late. Threat: after an outage,
 * Slack delivers a request that is hours old, and a secret is rotated when nobody is watching.
 */

import type { Action, Card } from '../../core/cards/card.ts';
import type { Clock } from '../../core/clock.ts';
import type { Invocation } from '../dispatcher/command.ts';
import { typedCommand } from '../dispatcher/help.ts';
import type { Interaction, SlackContext } from './context.ts';
import { leaveToOtherPod, replyPrivately } from './messages/reply.ts';

const maxAgeMs = 60_000;

/**
 * Returns the time at which a message was sent, if it is too old to run, and otherwise undefined. A time far in the
 * future is treated as too old, because the bot's clock is then wrong and the message's age is unknown.
 */
export function sentAtIfLate(clock: Clock, ts: string): string | undefined {
  const sentAt = Number(ts) * 1_000;
  return Math.abs(clock.now() - sentAt) > maxAgeMs ? new Date(sentAt).toISOString() : undefined;
}

/**
 * Replies with a button that runs the late command. Sends no reply if this is a redelivery of a request that a bot
 * pod has already received.
 */
export async function offerToRun(
  context: SlackContext,
  interaction: Interaction,
  request: Invocation,
  sentAt: string,
): Promise<void> {
  if (await leaveToOtherPod(context, interaction)) await interaction.acknowledger.acknowledge();
  else await replyPrivately(context, interaction, lateCard(request, sentAt));
}

function lateCard(request: Invocation, sentAt: string): Card {
  const action = runAction(request);
  return {
    state: 'warning',
    title: 'Your message arrived too late to run automatically',
    lines: [
      [
        'You sent this message ',
        { time: sentAt },
        '. If you haven’t had a reply and still want to run this command, press the button below.',
      ],
      [action.command],
    ],
    actions: [action],
    details: [
      'Messages more than a minute old aren’t run automatically. If this happens to every message, check the clock on the bot’s node.',
    ],
  };
}

/**
 * Returns the button that runs the command. For `secret set`, it keeps only the secret's name and opens the form
 * instead. The other words may include a secret value that the user typed by mistake, which can't be told from a key
 * name.
 */
function runAction({ command, rawArgs }: Invocation): Action {
  if (command.name !== 'secret set') return { label: 'Run now', command: typedCommand(command, rawArgs) };
  const { target = [], dryRun = [] } = rawArgs;
  return {
    label: 'Open the form',
    command: typedCommand(command, { target, dryRun }),
    opensForm: true,
  };
}
