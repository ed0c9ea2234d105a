/** Replaces a message that contains a one-time link, once the link has been used or has expired. */

import { poll } from '../../../core/async/poll.ts';
import type { Card } from '../../../core/cards/card.ts';
import { describeUnknown, isTransient } from '../../../core/errors.ts';
import type { LinkState } from '../../../core/link-state.ts';
import type { SlackContext } from '../context.ts';

const intervalMs = 2_000;

/**
 * How long to watch a link. That is longer than a link is valid, and shorter than the 30 minutes for which Slack
 * accepts a response URL.
 */
const timeoutMs = 15 * 60_000;

const replacements: Readonly<Record<Exclude<LinkState, 'open'>, Card>> = {
  used: {
    state: 'info',
    title: 'This one-time link has been used',
    lines: [
      'The form was submitted, and the page shows the result. If that wasn’t you, set the value again.',
    ],
  },
  expired: {
    state: 'info',
    title: 'This one-time link has expired',
    lines: ['To get a new link, run the command again.'],
  },
};

export interface PressedLink {
  /** Only one-time links have an ID. */
  readonly linkId: string | undefined;
  readonly user: string;
  readonly responseUrl: string | undefined;
}

/**
 * Polls a one-time link after the user has pressed its button, and replaces the message once the link no longer
 * works. Never throws.
 *
 * The pod that received the press has to do this, because Slack lets the bot edit a private message only through that
 * press's response URL. It has to poll, because the user may submit the page to a different pod. If this pod stops,
 * the message keeps its dead link.
 */
export async function removeLinkAfterUse(
  context: SlackContext,
  { linkId, user, responseUrl }: PressedLink,
): Promise<void> {
  if (linkId === undefined || responseUrl === undefined) return;
  const { dispatcher, responseUrls, clock, signal, log } = context;
  const key = `link ${linkId}`;
  if (responseUrls.has(key)) return;
  responseUrls.set(key, responseUrl);
  const call = { signal, requestId: 'link' };
  try {
    const replacement = await poll({ clock, call }, { intervalMs, timeoutMs }, async () => {
      try {
        const state = await dispatcher.linkState(linkId, call);
        return state === 'open' ? undefined : replacements[state];
      } catch (error) {
        if (isTransient(error)) return undefined;
        throw error;
      }
    });
    if (replacement !== undefined)
      await context.notify({ user, responseUrl, replacesMessage: true }, replacement, signal);
  } catch (error) {
    if (!signal.aborted) log.warn({ actor: user, reason: describeUnknown(error) }, 'link not removed');
  } finally {
    responseUrls.delete(key);
  }
}
