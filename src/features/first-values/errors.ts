/** The error for first values that can't be provided. */
import { ChatelaineError, type ErrorDetails } from '../../core/errors.ts';

export function cannotProvide(
  target: string,
  details: Pick<ErrorDetails, 'problem' | 'next'> & Partial<ErrorDetails>,
): ChatelaineError {
  const activity = `providing the values of ${target}`;
  return new ChatelaineError({ code: 'bad-argument', activity, state: 'Nothing was changed.', ...details });
}
