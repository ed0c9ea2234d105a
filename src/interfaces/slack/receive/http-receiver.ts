/** Verifies signed HTTP requests from Slack. */

import { HTTPReceiver, type Logger } from '@slack/bolt';
import type { Clock } from '../../../core/clock.ts';
import { createSeenRequests } from './deduplicate.ts';

/** More than Slack's largest payload, a form with all its fields filled in. */
const maxBodyBytes = 1024 * 1024;

const maxClockSkewSeconds = 5 * 60;

/**
 * Bolt's receiver for signed requests, made as strict as Slack's documentation: it also refuses timestamps
 * more than five minutes ahead, and marks a request whose signature was used before as replayed
 * (`context.replayed`). Only verified signatures are remembered, so that a forged request can't block a
 * genuine one.
 */
export function createHttpReceiver(options: {
  readonly signingSecret: string;
  readonly port: number;
  readonly path: string;
  readonly clock: Clock;
  readonly logger: Logger;
}): HTTPReceiver {
  const signatures = createSeenRequests(options.clock);
  const receiver = new HTTPReceiver({
    signingSecret: options.signingSecret,
    endpoints: [options.path],
    port: options.port,
    logger: options.logger,
    bodyLimit: maxBodyBytes,
    customPropertiesExtractor: ({ headers }) => ({
      replayed: !signatures.markSeen(String(headers['x-slack-signature'])),
    }),
  });
  const listener = receiver.requestListener.bind(receiver);
  receiver.requestListener = (request, response) => {
    const sentAtSeconds = Number(request.headers['x-slack-request-timestamp'] ?? Number.NaN);
    if (sentAtSeconds > options.clock.now() / 1000 + maxClockSkewSeconds) {
      options.logger.warn('Refused a request with a timestamp from the future');
      response.writeHead(401).end();
      return;
    }
    // Remove the charset from the content type. Bolt compares the whole header, and would otherwise answer 400.
    const type = request.headers['content-type'];
    if (type?.startsWith('application/x-www-form-urlencoded;') === true) {
      request.headers['content-type'] = 'application/x-www-form-urlencoded';
    }
    listener(request, response);
  };
  return receiver;
}
