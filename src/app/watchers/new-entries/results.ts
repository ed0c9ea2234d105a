/** The facts of a test of new checks and issuer entries. */

import type { IssuerEntry } from '../../../core/ports/issuers.ts';
import type { LoginCheck, LoginStatus } from '../../../core/ports/login-checks.ts';
import type { WorkerFailure } from '../../../core/ports/worker.ts';
import type { View } from '../../../engine/operation.ts';

/** An item of `worker.checks`, or an issuer's entry. Any edit changes its `id`. */
export type ConfiguredEntry = { readonly id: string; readonly view: View } & (
  | { readonly check: LoginCheck; readonly entry?: undefined }
  | { readonly check?: undefined; readonly entry: IssuerEntry }
);

export type EntryResult =
  | { readonly code: 'works' }
  | { readonly code: 'login'; readonly answer: Exclude<LoginStatus, 'accepted'> }
  | { readonly code: 'worker'; readonly reason: WorkerFailure }
  /** The Job couldn't be started, or Vault couldn't be asked. */
  | { readonly code: 'error'; readonly problem: string; readonly next: string }
  | { readonly code: 'no-path' }
  /** The key is frozen, its value is still being delivered, or another login could lock its account. */
  | { readonly code: 'postponed' };

/** These are repaired outside the chart's values, and no login with a stored value was refused. */
const repairable: ReadonlySet<WorkerFailure | LoginStatus> = new Set([
  'admin-missing',
  'image-pull',
  'issuer-denied',
  'issuer-rate-limited',
  'issuer-unreachable',
  'not-run',
  'unreachable',
  'unschedulable',
  'vault-denied',
  'vault-login',
  'vault-sealed',
  'vault-unreachable',
  // A CronJob may be updated after the bot, and a version may be written during the test.
  'invalid-request',
  'conflict',
] as const);

export function isWorthRetrying(result: EntryResult | undefined): boolean {
  if (result?.code === 'login') return repairable.has(result.answer);
  if (result?.code === 'worker') return repairable.has(result.reason);
  return result === undefined || result.code === 'error' || result.code === 'postponed';
}

export function hasFailed({ code }: EntryResult): boolean {
  return code !== 'works' && code !== 'postponed';
}
