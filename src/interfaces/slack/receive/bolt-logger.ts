/** Passes Bolt's log lines to our log without the data in them. */

import { type Logger, LogLevel } from '@slack/bolt';
import { describeUnknown } from '../../../core/errors.ts';
import type { Log } from '../../../core/log.ts';

/**
 * Creates a Bolt logger that logs at info and above. Threat: at debug level, Bolt and its clients log whole payloads,
 * including form values and headers. At higher levels they append error texts and URLs after a colon or a bracket.
 * Only the fixed text before those is logged, and nothing that looks like a token.
 */
export function createBoltLogger(log: Log): Logger {
  const at =
    (level: 'info' | 'warn' | 'error') =>
    (...message: unknown[]): void =>
      log[level]({ reason: staticWords(message[0]) }, 'bolt');
  return {
    debug: () => undefined,
    info: at('info'),
    warn: at('warn'),
    error: at('error'),
    setLevel: () => undefined,
    getLevel: () => LogLevel.INFO,
    setName: () => undefined,
  };
}

function staticWords(message: unknown): string {
  if (typeof message !== 'string') return describeUnknown(message);
  const words = /^[A-Za-z][A-Za-z' -]{0,100}/.exec(message)?.[0].trim() ?? '';
  return words === '' || /xox|xapp/i.test(words) ? 'unlisted' : words;
}
