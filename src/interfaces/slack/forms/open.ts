/** Opens the form that asks for a command's missing arguments. */

import type { ModalView } from '@slack/types';
import { z } from 'zod';
import { untilAborted } from '../../../core/async/promises.ts';
import { timeoutSignal } from '../../../core/async/timer.ts';
import type { BotCommand } from '../../../core/cards/bot-command.ts';
import { fieldsOf } from '../../dispatcher/arguments/fields.ts';
import type { FormContent } from '../../dispatcher/command.ts';
import type { ParseResult } from '../../dispatcher/dispatcher-interface.ts';
import { typedCommand } from '../../dispatcher/help.ts';
import { planFlags } from '../../dispatcher/plan/flags.ts';
import { toSlackError } from '../api/errors.ts';
import type { Interaction, SlackContext } from '../context.ts';
import { replyPrivately } from '../messages/reply.ts';
import { buildForm } from './build.ts';
import { loadFormContent } from './content.ts';
import { showModal } from './show-modal.ts';

type FormRequest = Pick<
  Extract<ParseResult, { kind: 'ask' }>,
  'command' | 'rawArgs' | 'why' | 'problems' | 'card'
>;

/** Default values for a form that is opened although no argument is missing. */
export const nothingMissing: Omit<FormRequest, 'command' | 'rawArgs'> = {
  why: '',
  problems: {},
  card: { state: 'failure', isQuiet: true, title: 'The form didn’t open', lines: ['Nothing was changed.'] },
};

/**
 * Returns the command for the "Fill in the form" button, keeping only the secret's name and the valid choices.
 * Threat: other typed text may be a secret value, and Slack would store it in the message. Flags such as `--confirm`
 * are dropped too, because the user gave them for the original command. `--dry-run` and `--plan` stay.
 */
function formCommand({ command, rawArgs, problems }: FormRequest): BotCommand {
  const kept = fieldsOf(command)
    .filter(({ key, kind, isAskedLater }) => (key === 'target' || kind === 'choice') && !isAskedLater)
    .map(({ key }) => key);
  const entries = Object.entries(rawArgs).filter(
    ([key]) => (kept.includes(key) || key in planFlags) && problems[key] === undefined,
  );
  return typedCommand(command, Object.fromEntries(entries));
}

/** If its content takes longer, the form opens empty before the trigger ID expires, and is filled in later. */
const contentWaitMs = 1_000;

const OpenedModal = z.object({ view: z.object({ id: z.string() }) });

/**
 * Opens a form for the missing arguments. Slack requires a trigger ID for that, which works only once and for three
 * seconds, and which a mention or direct message doesn't have. If the form can't be opened, the user gets a card with
 * a button that opens it.
 */
export async function openForm(
  context: SlackContext,
  interaction: Interaction,
  ask: FormRequest,
): Promise<void> {
  const { command, why, problems } = ask;
  const { channel, thread } = interaction;
  const modalOf = (content: FormContent | undefined): ModalView => {
    const rawArgs = { ...content?.defaults, ...ask.rawArgs };
    return buildForm({ command, rawArgs, why, problems, content, channel, thread }, context.commandNames);
  };
  // Loading may outlast the time for the acknowledgement, and nothing is lost if this bot pod dies.
  if (command.prepareForm !== undefined) await interaction.acknowledger.acknowledge();
  const loading = loadFormContent(context, interaction, ask);
  const placeholder = { notes: ['Loading…'], hidden: fieldsOf(command).map(({ key }) => key) };
  const content = await untilAborted(loading, timeoutSignal(contentWaitMs)).catch(() => placeholder);
  try {
    const id = OpenedModal.safeParse(await showModal(context, interaction, modalOf(content))).data?.view.id;
    if (id === undefined) return;
    if (interaction.responseUrl !== undefined) context.responseUrls.set(id, interaction.responseUrl);
    if (content !== placeholder) return;
    await context.call('views.update', { view_id: id, view: modalOf(await loading) });
  } catch (error) {
    context.log.info({ code: toSlackError(error).code, command: command.name }, 'form not opened');
    const actions = [{ label: 'Fill in the form', command: formCommand(ask), opensForm: true }];
    await replyPrivately(context, interaction, { ...ask.card, actions });
  }
}
