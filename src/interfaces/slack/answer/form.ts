/** Answers a submitted form. */

import { waitAtMost } from '../../../core/async/promises.ts';
import { textWithCommands } from '../../../core/cards/card.ts';
import type { CommandNames } from '../../../core/cards/command-names.ts';
import { errorCard, internalError } from '../../../core/cards/error-card.ts';
import { ChatelaineError, isKnownError } from '../../../core/errors.ts';
import type { Actor } from '../../../core/names/names.ts';
import { requestIdOf } from '../../dispatcher/dispatcher.ts';
import type { ParseResult } from '../../dispatcher/dispatcher-interface.ts';
import { readCommandName } from '../../dispatcher/plan/flags.ts';
import { type Interaction, isFirstDelivery, type SlackContext } from '../context.ts';
import { type Form, formCallbackId } from '../forms/build.ts';
import { errorsAt } from '../forms/errors.ts';
import { readForm, readMetadata } from '../forms/read.ts';
import { unconfirmedError } from '../membership-check.ts';
import { reportErrors } from '../messages/reply.ts';
import type { FormPayload, ViewSubmission } from '../payloads.ts';
import { type Acknowledgement, Acknowledger, replaceForm } from '../receive/acknowledge.ts';
import { createDeliveryId } from '../receive/deduplicate.ts';
import { runCommand } from '../run-command.ts';

/**
 * Reads a submitted form, acknowledges it and runs its command. The fields are validated first, so that the
 * acknowledgement can show any errors in the form. If Slack delivers the form twice, it is validated twice but runs
 * once.
 */
export async function answerSubmission(
  context: SlackContext,
  submission: ViewSubmission,
  acknowledger: Acknowledger,
): Promise<void> {
  const { view: form, user } = submission;
  const receivedAt = context.clock.monotonic();
  const claimedUser = { user: user.id, team: user.team_id };
  const triggerId = submission.trigger_id ?? `${form.id} ${form.hash ?? ''}`;
  const deliveryId = createDeliveryId(triggerId, user.id, user.team_id);
  const read = await readSubmission(context, submission, deliveryId);
  const { parsed, actor } = read;
  if (parsed.kind !== 'ready') {
    await acknowledger.acknowledge(acknowledgementFor(parsed, form, context.commandNames));
    return;
  }
  if (actor === undefined || !(await isFirstDelivery(context, deliveryId, acknowledger))) return;
  const interaction: Interaction = {
    claimedUser,
    channel: read.channel,
    thread: read.thread,
    triggerId: submission.trigger_id,
    responseUrl: context.responseUrls.get(form.id),
    deliveryId,
    acknowledger,
    form,
    receivedAt,
  };
  await reportErrors(context, interaction, () => runCommand(context, interaction, parsed, actor));
}

interface ReadSubmission {
  readonly parsed: ParseResult;
  readonly actor?: Actor;
  readonly channel?: string | undefined;
  readonly thread?: string | undefined;
}

/**
 * The timeout for the membership check. It runs before the acknowledgement, for which Slack waits only three seconds.
 */
const memberCheckTimeoutMs = 2_000;

async function readSubmission(
  context: SlackContext,
  submission: ViewSubmission,
  deliveryId: string,
): Promise<ReadSubmission> {
  try {
    const found =
      submission.view.callback_id === formCallbackId ? commandFromForm(context, submission.view) : undefined;
    if (found === undefined) throw unknownForm();
    const claimedUser = { user: submission.user.id, team: submission.user.team_id };
    const actor = await waitAtMost(context.clock, memberCheckTimeoutMs, context.members.check(claimedUser));
    if (actor === undefined) throw unconfirmedError('your identity in time');
    const { command, rawArgs, ...place } = found;
    return { parsed: context.dispatcher.parseFields(command, rawArgs, actor), actor, ...place };
  } catch (error) {
    const knownError = isKnownError(error) ? error : internalError('reading the form');
    return { parsed: { kind: 'answer', card: errorCard(knownError, requestIdOf(deliveryId)) } };
  }
}

/** The command that a form belongs to, and the values of its fields. */
export function commandFromForm(
  context: SlackContext,
  form: FormPayload,
): Pick<Form, 'command' | 'rawArgs' | 'channel' | 'thread'> | undefined {
  const metadata = readMetadata(form);
  const { name, implied } = readCommandName(metadata?.command ?? '');
  const command = context.dispatcher.commands.find((each) => each.name === name);
  if (metadata === undefined || command === undefined) return undefined;
  const { channel, thread } = metadata;
  return { command, rawArgs: { ...readForm(command, form), ...implied }, channel, thread };
}

export function unknownForm(): ChatelaineError {
  return new ChatelaineError({
    code: 'unknown-command',
    activity: 'reading the form',
    problem: 'this form is from an older version of Chatelaine',
    state: 'Nothing was run.',
    next: 'Run the command again to open a new form.',
  });
}

function acknowledgementFor(
  parsed: Exclude<ParseResult, { kind: 'ready' }>,
  form: FormPayload,
  names: CommandNames,
): Acknowledgement {
  if (parsed.kind === 'answer') return replaceForm(parsed.card, names);
  const { problems, why } = parsed;
  const hasProblems = Object.keys(problems).length > 0;
  return (
    errorsAt(form, hasProblems ? problems : { '': textWithCommands(why) }, names) ??
    replaceForm(parsed.card, names)
  );
}
