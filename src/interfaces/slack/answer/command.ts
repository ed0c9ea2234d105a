/** Answers a command that a user typed, or that a button contains. */

import { waitAtMost } from '../../../core/async/promises.ts';
import type { Card } from '../../../core/cards/card.ts';
import type { Actor } from '../../../core/names/names.ts';
import { pastedKeyRefusal } from '../../../core/pasted-keys.ts';
import type { ParseResult } from '../../dispatcher/dispatcher-interface.ts';
import { asButtonRequest } from '../../dispatcher/plan/flags.ts';
import { type Interaction, isFirstDelivery, type SlackContext } from '../context.ts';
import { nothingMissing, openForm } from '../forms/open.ts';
import { offerToRun } from '../late-message.ts';
import { replyPrivately, reportErrors } from '../messages/reply.ts';
import type { SlashCommand } from '../payloads.ts';
import { asQuestion } from '../questions.ts';
import { Acknowledger } from '../receive/acknowledge.ts';
import { createDeliveryId } from '../receive/deduplicate.ts';
import { maxUnpackedBytes } from '../render/button-value.ts';
import { runCommand } from '../run-command.ts';
import { readSlackText, splitMarkup } from '../tokenize-input.ts';

/** Answers a slash command. `first` is the command group that the slash command maps to, such as `secret`. */
export async function answerCommand(
  context: SlackContext,
  slash: SlashCommand,
  first: string,
  acknowledger: Acknowledger,
): Promise<void> {
  const { user_id: user, team_id: team } = slash;
  const deliveryId = createDeliveryId(slash.trigger_id, user, team);
  if (!(await isFirstDelivery(context, deliveryId, acknowledger))) return;
  const interaction: Interaction = {
    claimedUser: { user, team },
    channel: slash.channel_id,
    triggerId: slash.trigger_id,
    responseUrl: slash.response_url,
    deliveryId,
    acknowledger,
  };
  await answerLine(context, interaction, [first], readSlackText(slash.text));
}

/**
 * Answers the text of a slash command or a button. Checks the user's membership and parses the text with that user's
 * permissions. Then runs the command, opens a form for missing arguments, or replies. Never throws.
 */
export async function answerLine(
  context: SlackContext,
  interaction: Interaction,
  leadingWords: readonly string[],
  line: string,
): Promise<void> {
  await reportErrors(context, interaction, async () => {
    // Look for a pasted unseal key or age key before splitting the line into words, because a line that fails to
    // split may contain one too.
    const refusal = pastedKeyRefusal(line);
    if (refusal !== undefined) return replyPrivately(context, interaction, refusal);
    const askedAt = context.clock.now();
    const actor = await checkMember(context, interaction);
    const split = splitMarkup(line, interaction.isButton ? maxUnpackedBytes : undefined);
    if ('refusal' in split) throw split.refusal;
    const isQuoted = (index: number): boolean => split.quoted.has(index - leadingWords.length);
    const words = [...leadingWords, ...split.words];
    const parsed = context.dispatcher.parse(words, actor, isQuoted, context.commandNames);
    if (parsed.kind === 'answer') await replyPrivately(context, interaction, parsed.card);
    else if (parsed.kind === 'ask') await askForArguments(context, interaction, parsed);
    else if (interaction.opensForm === true)
      await openForm(context, interaction, { ...nothingMissing, ...parsed });
    else if (interaction.lateSince !== undefined)
      await offerToRun(context, interaction, parsed, interaction.lateSince);
    else
      await runCommand(
        context,
        { ...interaction, askedAt },
        interaction.isButton ? asButtonRequest(parsed) : parsed,
        actor,
      );
  });
}

/** Leaves time to save the request before it has to be acknowledged. */
const slowCheckMs = 1_200;

/** Acknowledges the request if the check is slow, because it would otherwise be refused. Nothing runs before the answer. */
async function checkMember({ members, clock }: SlackContext, interaction: Interaction): Promise<Actor> {
  const checking = members.check(interaction.claimedUser);
  if ((await waitAtMost(clock, slowCheckMs, checking)) === undefined)
    await interaction.acknowledger.acknowledgeUnsaved(slowCheckCard);
  return checking;
}

const slowCheckCard: Card = {
  state: 'working',
  title: 'Checking your Slack account',
  lines: [
    'Slack is slow to respond, so your command hasn’t started yet. Only send it again if no result follows within two minutes.',
  ],
};

function askForArguments(
  context: SlackContext,
  interaction: Interaction,
  ask: Extract<ParseResult, { kind: 'ask' }>,
): Promise<void> {
  return ask.choiceCard === undefined || interaction.opensForm === true
    ? openForm(context, interaction, ask)
    : replyPrivately(context, interaction, asQuestion(ask, ask.choiceCard));
}
