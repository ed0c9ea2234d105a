/** Replies privately to the user who made a request. */

import { waitAtMost } from '../../../core/async/promises.ts';
import { type Card, plainText } from '../../../core/cards/card.ts';
import { errorCard, internalError } from '../../../core/cards/error-card.ts';
import { describeUnknown, isKnownError } from '../../../core/errors.ts';
import { requestIdOf } from '../../dispatcher/dispatcher.ts';
import type { Interaction, SlackContext } from '../context.ts';
import { showModal } from '../forms/show-modal.ts';
import { toModal } from '../receive/acknowledge.ts';

/** Runs `handle` and reports its errors to the user: known errors with their own text, others as an internal error. */
export async function reportErrors(
  context: SlackContext,
  interaction: Interaction,
  handle: () => Promise<void>,
): Promise<void> {
  try {
    await handle();
  } catch (error) {
    const knownError = isKnownError(error) ? error : internalError('answering');
    context.log[isKnownError(error) ? 'info' : 'error'](
      {
        requestId: requestIdOf(interaction.deliveryId),
        actor: interaction.claimedUser.user,
        code: knownError.code,
        reason: describeUnknown(error),
      },
      'request refused',
    );
    if (isKnownError(error, 'slack-unreachable') && (await leaveToOtherPod(context, interaction))) return;
    await replyPrivately(context, interaction, errorCard(knownError, requestIdOf(interaction.deliveryId)));
  }
}

const refusalTimeoutMs = 1_000;

/**
 * Records the refusal, and returns true if another bot pod already has the request. Slack may deliver a request to
 * two pods, and a call that failed here may have worked there.
 */
export async function leaveToOtherPod(
  { dispatcher, clock }: SlackContext,
  { claimedUser: { user }, deliveryId }: Interaction,
): Promise<boolean> {
  const actor = { id: user, name: user, surface: 'slack' } as const;
  const refusing = dispatcher.refuse({ actor, replyTo: { surface: 'slack', user }, deliveryId });
  const isOurs = await waitAtMost(
    clock,
    refusalTimeoutMs,
    refusing.catch(() => true),
  );
  return isOurs === false;
}

export async function replyPrivately(
  context: SlackContext,
  interaction: Interaction,
  card: Card,
): Promise<void> {
  const { claimedUser, channel, thread, responseUrl, deliveryId, acknowledger } = interaction;
  // With this name, two bot pods that give the same answer to the same request post it only once.
  const name = `${deliveryId} ${plainText(card.title)}`;
  if (!acknowledger.recordAnswer(card) || (await tryShowModal(context, interaction, card))) return;
  await context.notify({ user: claimedUser.user, channel, thread, responseUrl, name }, card, context.signal);
}

/**
 * Shows the card in a modal if the user is on the Home tab. Returns false if they aren't, or if Slack refuses the
 * modal. The card is then sent as a message.
 */
async function tryShowModal(context: SlackContext, interaction: Interaction, card: Card): Promise<boolean> {
  if (interaction.isAtHome !== true) return false;
  return showModal(context, interaction, toModal(card, 'Chatelaine', context.commandNames)).then(
    () => true,
    () => false,
  );
}
