/** Authenticates to the Git host with a personal access token. */

import { ChatelaineError } from '../../../core/errors.ts';
import { type Credential, tokenPattern } from './request.ts';

/**
 * A token from a file or environment variable. It is read for every request, so it can be replaced without restarting
 * the bot.
 */
export function staticToken(scheme: 'Bearer' | 'token', read: () => string): Credential {
  return {
    async authorization() {
      const token = readToken(read);
      if (tokenPattern.test(token)) return `${scheme} ${token}`;
      throw unreadable('the Git token is empty or contains invalid characters');
    },
    invalidate: () => false,
  };
}

function readToken(read: () => string): string {
  try {
    return read().trim();
  } catch {
    throw unreadable('the file or environment variable configured in git.auth can’t be read');
  }
}

function unreadable(problem: string): ChatelaineError {
  return new ChatelaineError({
    code: 'forge-denied',
    activity: 'reading the bot’s Git token',
    problem,
    state: 'Nothing was sent.',
    next: 'Check the token configured in `git.auth`.',
  });
}
