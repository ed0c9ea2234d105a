/** Lets a person cancel a question, and closes its message once it is answered or cancelled. */

import { commandFromLine } from '../../core/cards/bot-command.ts';
import { type Card, type CommandReply, formatMarkup } from '../../core/cards/card.ts';
import { isTransient } from '../../core/errors.ts';
import { type Invocation, isReadOnly } from '../dispatcher/command.ts';
import type { Interaction, SlackContext } from './context.ts';

/** Returns the reply's card. If that is a question or a preview, it can be cancelled. */
export function cardOfReply(
  request: Invocation,
  { card, pending, done, refusal }: CommandReply,
): Card | undefined {
  // An outage's Try again isn't a question, and the command may already have recorded something.
  const isQuestion = pending !== undefined && !isTransient(refusal);
  return isQuestion && card?.actions?.length ? asQuestion(request, card, done) : card;
}

export function asQuestion({ command, rawArgs }: Invocation, card: Card, done?: string): Card {
  return { ...card, whenCancelled: done ?? command.whenCancelled?.(rawArgs) ?? 'Nothing was changed.' };
}

/** Only edits the message. It needs no permission, because a question is private, and nothing waits for its answer. */
export function closeCancelled(
  context: SlackContext,
  interaction: Interaction,
  state: string,
): Promise<void> {
  return replaceQuestion(context, interaction, {
    state: 'info',
    title: 'Cancelled',
    lines: [formatMarkup(state)],
  });
}

/** A button such as Status only looks at something, and leaves the question open. */
export function isAnswer({ dispatcher }: SlackContext, line: string): boolean {
  const { name } = commandFromLine(line);
  return !dispatcher.commands.some((each) => each.name === name && isReadOnly(each));
}

/** The message would otherwise still say that nothing has changed, and its buttons would repeat the change. */
export function closeAnswered(context: SlackContext, interaction: Interaction, line: string): Promise<void> {
  // The button added these flags, so the user wouldn't recognise them.
  const request = commandFromLine(
    line.replace(/ --(?:confirm|plan \w+|before \S+\.\d{3}Z|provide \S+|from \d+)(?= |$)/g, ''),
  );
  return replaceQuestion(context, interaction, { state: 'info', title: ['You confirmed ', request] });
}

function replaceQuestion(
  context: SlackContext,
  { claimedUser, responseUrl }: Interaction,
  card: Card,
): Promise<void> {
  return context.notify({ user: claimedUser.user, responseUrl, replacesMessage: true }, card, context.signal);
}
