/** Answers Slack's events: a mention, a direct message, or an opened Home tab. */

import { withShownName } from '../../../core/cards/command-names.ts';
import { pastedKeyRefusal } from '../../../core/pasted-keys.ts';
import { containsValue } from '../../../core/value-shapes.ts';
import type { Command } from '../../dispatcher/command.ts';
import { type Interaction, isFirstDelivery, type SlackContext } from '../context.ts';
import { openHome } from '../home-tab.ts';
import { sentAtIfLate } from '../late-message.ts';
import type { EventCallback, Message } from '../payloads.ts';
import type { Acknowledger } from '../receive/acknowledge.ts';
import { createDeliveryId } from '../receive/deduplicate.ts';
import { readSlackText } from '../tokenize-input.ts';
import { answerLine } from './command.ts';

/**
 * Passes an event to its handler. Every message event is a mention or a direct message, because the bot subscribes to
 * no others. `slashCommands` maps each slash command to its command group.
 */
export async function answerEvent(
  context: SlackContext,
  { event }: EventCallback,
  slashCommands: Readonly<Record<string, string>>,
  acknowledger: Acknowledger,
): Promise<void> {
  if (event?.type === 'app_home_opened') await openHome(context, event.user, acknowledger);
  else if (event !== undefined) await answerMessage(context, event, slashCommands, acknowledger);
}

async function answerMessage(
  context: SlackContext,
  posted: Message,
  slashCommands: Readonly<Record<string, string>>,
  acknowledger: Acknowledger,
): Promise<void> {
  const { user, ts } = posted;
  // The ID is the same in every bot pod, and for every redelivery.
  const deliveryId = createDeliveryId(`${posted.channel} ${ts}`, user);
  if (!(await isFirstDelivery(context, deliveryId, acknowledger))) return;
  const isDirect = posted.type === 'message';
  const interaction: Interaction = {
    claimedUser: { user, team: posted.user_team },
    channel: isDirect ? undefined : posted.channel,
    thread: posted.thread_ts,
    message: isDirect ? undefined : ts,
    triggerId: undefined,
    responseUrl: undefined,
    deliveryId,
    lateSince: sentAtIfLate(context.clock, ts),
    acknowledger: {
      accept: () => true,
      // The command runs even if the acknowledgement fails: the user sees no failure, and redeliveries are dropped.
      acknowledge: () => acknowledger.acknowledge().then(() => true),
      acknowledgeUnsaved: () => acknowledger.acknowledge().then(() => true),
      recordAnswer(card) {
        // Acknowledge now, because sending the answer can take longer than Slack waits.
        void acknowledger.acknowledge();
        return acknowledger.recordAnswer(card);
      },
    },
  };
  const text = readSlackText(posted.text);
  if (pastedKeyRefusal(text) !== undefined) return answerLine(context, interaction, [], text);
  const plain = withoutBold(text);
  const line = textAfterMention(plain, context.botUserId()) ?? (isDirect ? plain : '');
  const { words, rest } = readRequest(context.dispatcher.commands, line, slashCommands);
  return answerLine(context, interaction, words, rest);
}

/**
 * Returns the text after the bot's mention, or undefined if the message doesn't start with that mention. Threat: a
 * user tells others about a command (“don’t ask @chatelaine secret remove …”) and runs it by accident.
 */
function textAfterMention(text: string, botUserId: string | undefined): string | undefined {
  const mention = `@${botUserId}`;
  const posted = text.trim();
  return posted.startsWith(mention) ? posted.slice(mention.length).replace(/^[\s:,]+/, '') : undefined;
}

/**
 * Removes the asterisks that Slack puts around bold text, such as a name copied from a card's title. Wildcards such
 * as `media/*` are kept.
 */
function withoutBold(text: string): string {
  return text.replace(/(?<=^|\s)\*([^\s*/](?:[^*\n]*[^\s*/])?)\*(?=$|[\s:,])/g, '$1');
}

/** Splits a message into the command's name and the rest of the line. A message that isn't a command gets the help. */
function readRequest(
  commands: readonly Command[],
  line: string,
  slashCommands: Readonly<Record<string, string>>,
): { readonly words: readonly string[]; readonly rest: string } {
  // A command that was copied from a card is wrapped in backticks.
  const [, first = '', rest = ''] = /^\/?(\S*)([^]*)$/.exec(line.replaceAll('`', '').trim()) ?? [];
  // Phones capitalise the first word.
  const word = first.toLowerCase();
  const family = Object.hasOwn(slashCommands, `/${word}`) ? (slashCommands[`/${word}`] ?? word) : word;
  if (commands.some(({ name }) => name.startsWith(`${family} `))) return { words: [family], rest };
  const command = commands.find(({ name }) =>
    [name, withShownName(name)].some((each) => each.endsWith(` ${word}`)),
  );
  if (command !== undefined) return { words: command.name.split(' '), rest };
  // The parser warns about the value.
  if (containsValue(line)) return { words: [], rest: line };
  return { words: ['help'], rest: word === 'help' ? rest : '' };
}
