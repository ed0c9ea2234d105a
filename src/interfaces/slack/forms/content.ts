/** Loads what a form shows about its target. */

import { withDeadline } from '../../../core/async/call.ts';
import { formatMarkup } from '../../../core/cards/card.ts';
import { internalError } from '../../../core/cards/error-card.ts';
import { describeUnknown, isKnownError } from '../../../core/errors.ts';
import type { FormContent } from '../../dispatcher/command.ts';
import { requestIdOf } from '../../dispatcher/dispatcher.ts';
import type { Interaction, SlackContext } from '../context.ts';
import type { Form } from './build.ts';

const timeoutMs = 30_000;

/** Never throws: if the content can't be loaded, it says why. */
export async function loadFormContent(
  context: SlackContext,
  { claimedUser, deliveryId }: Pick<Interaction, 'claimedUser' | 'deliveryId'>,
  { command, rawArgs }: Pick<Form, 'command' | 'rawArgs'>,
): Promise<FormContent | undefined> {
  if (command.prepareForm === undefined) return undefined;
  const { signal, clear } = withDeadline(context.signal, timeoutMs, 'loading the form');
  try {
    const actor = await context.members.check(claimedUser);
    const call = { signal, requestId: requestIdOf(deliveryId), actor };
    return await context.dispatcher.prepareForm({ command, rawArgs, actor, call });
  } catch (error) {
    context.log.info({ reason: describeUnknown(error), command: command.name }, 'form content not loaded');
    const { problem } = isKnownError(error) ? error : internalError('loading the form');
    return { notes: [formatMarkup(`Couldn’t load the current settings: ${problem}.`)] };
  } finally {
    clear();
  }
}
