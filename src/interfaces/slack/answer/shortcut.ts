/** Answers a global shortcut or a message shortcut. */

import { type Interaction, isFirstDelivery, type SlackContext } from '../context.ts';
import { openForm } from '../forms/open.ts';
import { replyPrivately, reportErrors } from '../messages/reply.ts';
import type { Shortcut } from '../payloads.ts';
import { Acknowledger } from '../receive/acknowledge.ts';
import { createDeliveryId } from '../receive/deduplicate.ts';
import { unknownForm } from './form.ts';

/** Opens the form of the shortcut's command. If the message names a secret, that secret is preselected. */
export async function answerShortcut(
  context: SlackContext,
  shortcut: Shortcut,
  acknowledger: Acknowledger,
): Promise<void> {
  const { user, trigger_id: trigger, message } = shortcut;
  const deliveryId = createDeliveryId(trigger, user.id, user.team_id);
  if (!(await isFirstDelivery(context, deliveryId, acknowledger))) return;
  // Nothing is lost if this bot pod dies: no form opens, and the user tries again.
  await acknowledger.acknowledge();
  const interaction: Interaction = {
    claimedUser: { user: user.id, team: user.team_id },
    channel: shortcut.channel?.id,
    triggerId: trigger,
    responseUrl: shortcut.response_url,
    deliveryId,
    acknowledger,
  };
  await reportErrors(context, interaction, async () => {
    const { dispatcher, members } = context;
    const words = commandOfShortcut(shortcut.callback_id);
    const actor = await members.check(interaction.claimedUser);
    const parsed = dispatcher.parse(words, actor);
    if (parsed.kind === 'answer') return replyPrivately(context, interaction, parsed.card);
    // Every shortcut's command needs a target, which is still missing here, so parsing must ask for a form.
    if (parsed.kind !== 'ask') throw unknownForm();
    const quoted = (message?.attachments ?? []).flatMap(({ title, text, fallback }) => [
      title,
      text,
      fallback,
    ]);
    const target = dispatcher.secretNamedIn([message?.text ?? '', ...quoted].join('\n'), actor);
    const filled = target === undefined ? {} : { rawArgs: { ...parsed.rawArgs, target }, why: '' };
    await openForm(context, interaction, { ...parsed, ...filled });
  });
}

/** Maps the callback IDs `secret_rotate` and `message_secret_rotate` (the message shortcut) to `secret rotate`. */
export function commandOfShortcut(callbackId: string): readonly string[] {
  return callbackId.replace(/^message_/, '').split('_');
}
