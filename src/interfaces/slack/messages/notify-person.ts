/** Shows a card privately to one user. */

import { backoff } from '../../../core/async/backoff.ts';
import { timeoutSignal } from '../../../core/async/timer.ts';
import type { Card } from '../../../core/cards/card.ts';
import type { Clock } from '../../../core/clock.ts';
import type { Log } from '../../../core/log.ts';
import type { Fetch, SlackCall } from '../api/client.ts';
import { SlackError, toSlackError } from '../api/errors.ts';
import type { SlackMessage } from '../render/render.ts';
import { noPreviewsOrMentions, type Poster, sendCard, type ThreadTarget } from './post.ts';

/** Shows a card to one person only. Never throws. */
export type NotifyPerson = (recipient: Recipient, card: Card, signal: AbortSignal) => Promise<void>;

export interface Recipient {
  readonly user: string;
  /** Absent in the user's direct messages with the bot. */
  readonly channel?: string | undefined;
  /**
   * The thread to answer in; otherwise the channel. Slack doesn't show an ephemeral message in a thread that has no
   * replies yet.
   */
  readonly thread?: string | undefined;
  readonly responseUrl?: string | undefined;
  /** Direct messages with the same name are posted only once. */
  readonly name?: string | undefined;
  /** Replaces the message that `responseUrl` belongs to. If that fails, the card is not shown. */
  readonly replacesMessage?: boolean;
}

const responseTimeoutMs = 5_000;

/** How long Slack may be unreachable before the person is left without an answer. */
const notifyTimeoutMs = 10 * 60_000;

/**
 * Tries the response URL (five uses within 30 minutes, any channel), then an ephemeral message, then a direct
 * message, and starts over while Slack is unreachable. If Slack's answer was lost, the person may see the
 * card twice, which is better than not at all.
 */
export function createNotifyPerson(options: {
  readonly call: SlackCall;
  readonly poster: Poster;
  readonly clock: Clock;
  readonly fetch: Fetch;
  /** Overrides the address of the Web API, for tests. Response URLs must then have the same origin. */
  readonly apiUrl?: string | undefined;
  readonly log: Log;
}): NotifyPerson {
  const { call, poster, clock, log } = options;

  async function respond(
    url: string | undefined,
    message: SlackMessage & ThreadTarget,
    replaces = false,
  ): Promise<void> {
    if (url === undefined || !isSlackResponseUrl(url, options.apiUrl))
      throw new SlackError('refused', 'no_response_url');
    const response = await options
      .fetch(url, {
        method: 'POST',
        headers: { 'content-type': 'application/json; charset=utf-8' },
        // Threat: `in_channel` would publish the command that the person typed along with the answer.
        body: JSON.stringify({ ...message, response_type: 'ephemeral', replace_original: replaces }),
        redirect: 'error',
        signal: timeoutSignal(responseTimeoutMs),
      })
      .catch(() => {
        throw new SlackError('unanswered', 'no_answer');
      });
    const text = await response.text().catch(() => '');
    if (!response.ok) throw responseError(response.status, text);
  }

  return async ({ user, channel, thread, responseUrl, name, replacesMessage }, card, signal) => {
    if (replacesMessage === true) {
      await sendCard(card, (message) => respond(responseUrl, message, true)).catch((error: unknown) =>
        log.info({ actor: user, reason: toSlackError(error).code }, 'message not replaced'),
      );
      return;
    }
    const inThread: ThreadTarget = thread === undefined ? {} : { thread_ts: thread };
    const postEphemeral = (message: SlackMessage): Promise<unknown> =>
      call('chat.postEphemeral', { channel, user, ...inThread, ...message, ...noPreviewsOrMentions });
    const ways: (() => Promise<unknown>)[] = [
      () => sendCard(card, (message) => respond(responseUrl, { ...message, ...inThread })),
      ...(channel === undefined ? [] : [() => sendCard(card, postEphemeral)]),
      () => poster.postToPerson(user, card, signal, { name, ...(channel === undefined ? { thread } : {}) }),
    ];
    const deadline = clock.monotonic() + notifyTimeoutMs;
    for (let retry = 0; clock.monotonic() < deadline; retry += 1) {
      const errors: SlackError[] = [];
      for (const way of ways) {
        const slackError = await way().then(() => undefined, toSlackError);
        if (slackError === undefined) return;
        errors.push(slackError);
      }
      const codes = errors.map(({ code }) => code).join(', ');
      log.info({ actor: user, reason: codes }, 'person not reached');
      if (errors.every(({ kind }) => kind === 'refused')) break;
      const goesOn = await clock.sleep(backoff({ initialMs: 1_000, maxMs: 30_000 }, retry), signal).then(
        () => true,
        () => false,
      );
      if (!goesOn) break;
    }
    log.warn({ actor: user }, 'person not reached, and given up');
  };
}

/**
 * Whether a response URL points to Slack. Threat: a forged URL would receive an answer that only the requester may
 * see.
 */
function isSlackResponseUrl(url: string, apiUrl: string | undefined): boolean {
  if (!URL.canParse(url)) return false;
  const { origin, hostname, protocol } = new URL(url);
  if (apiUrl !== undefined) return origin === new URL(apiUrl).origin;
  return protocol === 'https:' && ['hooks.slack.com', 'hooks.slack-gov.com'].includes(hostname);
}

function responseError(status: number, text: string): SlackError {
  const code = /\b(invalid_blocks|msg_blocks_too_long|used_url|expired_url)\b/.exec(text)?.[1];
  const passes = status === 429 || status >= 500;
  return new SlackError(passes ? 'unanswered' : 'refused', code ?? `http_${status}`);
}
