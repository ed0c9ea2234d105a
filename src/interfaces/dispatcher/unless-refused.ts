/** Makes a lookup optional. */

import { isKnownError } from '../../core/errors.ts';

/** Returns undefined if the lookup throws a known error. Any other error is a bug, and is rethrown. */
export function unlessRefused<T>(lookUp: () => T): T | undefined {
  try {
    return lookUp();
  } catch (error) {
    if (isKnownError(error)) return undefined;
    throw error;
  }
}
