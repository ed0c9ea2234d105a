/** The errors for first values that can't be provided. */
import { say, suggest } from '../../core/cards/message.ts';
import { ChatelaineError, type ErrorDetails } from '../../core/errors.ts';

export function cannotProvide(
  target: string,
  details: Pick<ErrorDetails, 'problem' | 'next'> & Partial<ErrorDetails>,
): ChatelaineError {
  const activity = `providing the values of ${target}`;
  return new ChatelaineError({ code: 'bad-argument', activity, state: 'Nothing was changed.', ...details });
}

export function valuesOverdue(target: string, problem: string, state: string): ChatelaineError {
  return new ChatelaineError({
    code: 'deadline-passed',
    activity: `waiting for the values of ${target}`,
    problem,
    state,
    next: say`When you are ready, run ${suggest('secret new', { target })}.`,
  });
}
