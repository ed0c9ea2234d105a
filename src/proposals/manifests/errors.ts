/** The errors thrown when a manifest change can't be planned. */

import type { ErrorCode } from '../../core/errors.ts';
import { ChatelaineError } from '../../core/errors.ts';

/** The error for a file that can't be edited without changing more than requested. */
export function notEditable(path: string, wrong: string): ChatelaineError {
  return planRefused({
    code: 'manifest-not-editable',
    doing: `changing ${path}`,
    wrong: `${path} can’t be changed by program: ${wrong}`,
    next: 'Make this change in a pull request of your own.',
  });
}

interface Refusal {
  readonly code: Extract<ErrorCode, `manifest-${string}` | 'bad-argument'>;
  readonly doing: string;
  readonly wrong: string;
  readonly next: string;
  readonly argument?: string;
}

/** Creates a planning error. Planning writes nothing, so the error always says that nothing was proposed. */
export function planRefused(fault: Refusal): ChatelaineError {
  return new ChatelaineError({ ...fault, state: 'Nothing was proposed.' });
}
