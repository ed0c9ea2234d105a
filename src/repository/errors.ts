/** The errors thrown when a manifest change can't be planned. */

import { ChatelaineError, type ErrorCode, type ErrorDetails } from '../core/errors.ts';

/** The error for a file that can't be edited without changing more than requested. */
export function notEditable(path: string, problem: string): ChatelaineError {
  return planRefused({
    code: 'manifest-not-editable',
    activity: `changing ${path}`,
    problem: `can’t edit ${path} automatically, because ${problem}`,
    next: 'Make this change in your own pull request.',
  });
}

/** A refusal to edit a file in a Helm chart. A snippet that is suggested for such a file must be escaped. */
export class HelmRefusal extends ChatelaineError {
  constructor(fault: Refusal) {
    super({ ...fault, state });
  }
}

export function helmNotEditable(path: string, reason: string): HelmRefusal {
  const { activity, problem, next } = notEditable(path, reason);
  return new HelmRefusal({ code: 'manifest-not-editable', activity, problem, next });
}

const state = 'No pull request was opened.';

interface Refusal extends Pick<ErrorDetails, 'activity' | 'problem' | 'next' | 'argument'> {
  readonly code: Extract<ErrorCode, `manifest-${string}` | 'bad-argument'>;
}

/** Creates a planning error. Planning writes nothing, so the error always says that no pull request was opened. */
export function planRefused(fault: Refusal): ChatelaineError {
  return new ChatelaineError({ ...fault, state });
}
