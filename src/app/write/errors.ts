/** Builds the errors with which `chatelaine write` stops before it writes. */

import { ChatelaineError, type ErrorCode } from '../../core/errors.ts';

export const askAgain = 'Ask Chatelaine for a new line.';
export const withoutCli =
  'Or write the keys in one version with Vault’s own UI or CLI, and confirm it in Chatelaine’s message.';
export const logIn = 'Log in with the Vault CLI, or set VAULT_TOKEN. Then run the line again.';

export function refusal(problem: string, next: string, code: ErrorCode = 'bad-argument'): ChatelaineError {
  return new ChatelaineError({
    code,
    activity: 'writing the values',
    problem,
    state: 'Nothing was written.',
    next,
  });
}
