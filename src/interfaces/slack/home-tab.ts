/** Publishes each user's page in the app's Home tab. */

import type { Call } from '../../core/async/call.ts';
import type { Card } from '../../core/cards/card.ts';
import { renameCommandsInCard } from '../../core/cards/command-names.ts';
import { errorCard, internalError } from '../../core/cards/error-card.ts';
import { describeUnknown, isKnownError } from '../../core/errors.ts';
import { requestIdOf } from '../dispatcher/dispatcher.ts';
import { toSlackError } from './api/errors.ts';
import type { SlackContext } from './context.ts';
import { Acknowledger } from './receive/acknowledge.ts';
import { renderHome } from './render/render.ts';

/** Records the visit before acknowledging it, so that the leader publishes the page if this bot pod dies. */
export async function openHome(
  context: SlackContext,
  person: string,
  acknowledger: Acknowledger,
): Promise<void> {
  const call: Call = { signal: context.signal, requestId: requestIdOf(person) };
  await context.dispatcher.homes?.opened(person, call).catch((error: unknown) => {
    context.log.warn({ reason: describeUnknown(error) }, 'an open home page is not kept up to date');
  });
  await acknowledger.acknowledge();
  await publishHome(context, { person }, call);
}

/** Republishes the open pages whose content has changed. */
export async function refreshHomes(context: SlackContext, call: Call): Promise<void> {
  for (const home of (await context.dispatcher.homes?.recentlyOpened(call)) ?? []) {
    if (!call.signal.aborted) await publishHome(context, home, call);
  }
}

/**
 * Publishes a user's Home tab. `since` is only set for a refresh, and is the time when the user opened the tab. A
 * refresh skips an unchanged page, unless the user has reopened the tab: another bot pod may then have published an
 * older version.
 */
async function publishHome(
  context: SlackContext,
  { person, since }: { readonly person: string; readonly since?: string },
  call: Call,
): Promise<void> {
  const cards = await homeCards(context, person, call);
  const shown = JSON.stringify([since, cards]);
  if (since !== undefined && context.shownHomes.get(person) === shown) return;
  const renamed = cards.map((card) => renameCommandsInCard(card, context.commandNames));
  const page = renderHome(renamed, new Date(context.clock.now()).toISOString());
  try {
    await context.call('views.publish', { user_id: person, view: page });
    context.shownHomes.set(person, shown);
  } catch (error) {
    context.log.info({ actor: person, code: toSlackError(error).code }, 'home page not shown');
  }
}

async function homeCards(context: SlackContext, person: string, call: Call): Promise<readonly Card[]> {
  try {
    const actor = await context.members.check({ user: person });
    return (await context.dispatcher.homes?.cards(actor, { ...call, actor })) ?? [];
  } catch (error) {
    if (!isKnownError(error)) context.log.error({ reason: describeUnknown(error) }, 'home page not made');
    return [errorCard(isKnownError(error) ? error : internalError('building your Home tab'), call.requestId)];
  }
}
