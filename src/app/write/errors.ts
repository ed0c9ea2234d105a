/** Builds the errors with which `chatelaine write` stops before it writes. */

import { ChatelaineError, type ErrorCode } from '../../core/errors.ts';

export const askAgain = 'Ask Chatelaine for a new line.';

export function refusal(problem: string, next: string, code: ErrorCode = 'bad-argument'): ChatelaineError {
  return new ChatelaineError({
    code,
    activity: 'writing the values',
    problem,
    state: 'Nothing was written.',
    next,
  });
}
