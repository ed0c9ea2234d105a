/** Tells the requester if a request from Slack takes long to save. */

import type { Call } from '../../core/async/call.ts';
import { waitAtMost } from '../../core/async/promises.ts';
import { retryWhileUnavailable } from '../../core/async/retry.ts';
import type { Card } from '../../core/cards/card.ts';
import { describeUnknown, isKnownError } from '../../core/errors.ts';
import type { MessageRef } from '../../core/ports/surface.ts';
import { requestIdOf } from '../dispatcher/dispatcher.ts';
import type { DispatchRequest } from '../dispatcher/dispatcher-interface.ts';
import type { Interaction, SlackContext } from './context.ts';

/** Slack waits three seconds for an acknowledgement, and the membership check has used some of that. */
const slowSaveMs = 1_000;

/** If posting the message takes longer, the acknowledgement carries a private copy. */
const slowPostMs = 700;

const removeTimeoutMs = 60_000;

/**
 * If `saving` takes long, acknowledges the request and shows a message until it ends. A form stays open for at least
 * `formMs`, because acknowledging closes it. Never throws.
 */
export async function reportSlowSave(
  context: SlackContext,
  { acknowledger }: Interaction,
  request: DispatchRequest,
  { saving, formMs }: { readonly saving: Promise<unknown>; readonly formMs: number },
): Promise<void> {
  const ended = Promise.allSettled([saving]);
  if ((await waitAtMost(context.clock, Math.max(slowSaveMs, formMs), ended)) !== undefined) return;
  const call = { signal: context.signal, requestId: requestIdOf(request.deliveryId) };
  const notice = notSavedCard(request);
  try {
    const showing = showNotice(context, request, notice, call);
    const isShown = showing.then(
      () => true,
      () => false,
    );
    const isTold = await waitAtMost(context.clock, slowPostMs, isShown);
    await (isTold === true ? acknowledger.acknowledge() : acknowledger.acknowledgeUnsaved(notice));
    const shown = await showing;
    await ended;
    await retryWhileUnavailable(context.clock, call, () => context.cards.remove(shown, call), {
      timeoutMs: removeTimeoutMs,
    }).catch(() => context.cards.update(shown, endedCard(request), { final: true }, call));
  } catch (error) {
    const fields = { requestId: call.requestId, reason: describeUnknown(error) };
    context.log.info(fields, 'message about a slow save not posted or not removed');
  }
}

/**
 * A private reply can't be removed, so the notice is posted where the operation's card will be. If that is a direct
 * message, the channel isn't told so, because the notice will be deleted.
 */
async function showNotice(
  { cards }: SlackContext,
  { replyTo }: DispatchRequest,
  notice: Card,
  call: Call,
): Promise<MessageRef> {
  const { user, ...place } = replyTo;
  if (user === undefined || place['channel'] === undefined) return cards.show(replyTo, notice, call);
  return cards.show(place, notice, call).catch((error: unknown) => {
    if (!isKnownError(error, 'slack-refused')) throw error;
    return cards.show({ surface: 'slack', user }, notice, call);
  });
}

/** Replaces the notice if Slack doesn't delete it. */
function endedCard({ actor }: DispatchRequest): Card {
  return {
    state: 'info',
    title: 'The API server was slow',
    lines: [['The request from ', { person: actor }, ' is answered in a separate message.']],
  };
}

/** It names no secret, because the channel sees it before any permission is checked. */
export function notSavedCard({ command, actor }: DispatchRequest): Card {
  return {
    state: 'working',
    title: 'Saving the request',
    lines: [
      [
        'The API server is slow, so the request from ',
        { person: actor },
        ' isn’t saved yet. Chatelaine keeps trying for a minute. Only send it again if no result follows.',
      ],
      ...(command.whileUnsaved === undefined ? [] : [command.whileUnsaved]),
    ],
  };
}
