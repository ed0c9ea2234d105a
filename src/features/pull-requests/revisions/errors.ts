/** The error for an edited pull request whose result the bot can't work out. */

import { ChatelaineError } from '../../../core/errors.ts';

export function unclearEdit(problem: string): ChatelaineError {
  return new ChatelaineError({
    code: 'manifest-refused',
    activity: 'reading the edited pull request',
    problem,
    state: 'Nothing was written to Vault.',
    next: 'Change the manifest, or provide the values after the merge.',
  });
}
