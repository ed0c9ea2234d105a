/** The error with which `init` stops before it has written a file. */

import { ChatelaineError } from '../../core/errors.ts';

export function initError(activity: string, problem: string, next: string): ChatelaineError {
  const state = 'Nothing was written.';
  return new ChatelaineError({ code: 'config-invalid', activity, problem, state, next });
}

export function notUtf8Error(path: string): ChatelaineError {
  return initError(
    `reading ${path}`,
    'the file isn’t UTF-8 text',
    'Save the file as UTF-8, then run init again.',
  );
}
