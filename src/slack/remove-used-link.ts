/** Replaces the message with a one-time link once that link no longer works. */

import type { Card } from '../core/card.ts';
import { describeUnknown, isTransient } from '../core/errors.ts';
import type { LinkState } from '../core/link-state.ts';
import { poll } from '../core/poll.ts';
import type { SlackContext } from './context.ts';

const intervalMs = 2_000;

/** Longer than a link lives, and shorter than the 30 minutes for which Slack accepts a response URL. */
const timeoutMs = 15 * 60_000;

const replacements: Readonly<Record<Exclude<LinkState, 'open'>, Card>> = {
  used: {
    state: 'info',
    title: 'This one-time link has been used',
    lines: [
      'The result was shown on the one-time page. If you didn’t submit a value, someone else used the link, and you should set the value again.',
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
 * Slack lets the bot edit a private message only through the response URL of a button press, and any bot pod may
 * receive the submitted page. So the pod that received the press watches the link's record. If that pod stops, the
 * message keeps a link that no longer works. Never throws.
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
