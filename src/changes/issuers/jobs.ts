/** Asks the worker for an action at an issuer. */

import { say, suggest, type Wording } from '../../core/cards/message.ts';
import { ChatelaineError } from '../../core/errors.ts';
import { permitted } from '../../core/permit.ts';
import type { IssuerAction, IssuerOutcome } from '../../core/ports/issuers.ts';
import { describeWorkerFailure, type WorkerFailure } from '../../core/ports/worker.ts';
import { runWorkerJob } from '../../engine/worker-job.ts';
import type { CredentialContext, CredentialProgress, CredentialState } from './state.ts';

export type IssuerJobResult = Exclude<IssuerOutcome, { state: 'running' }> & { readonly isRunning?: true };

interface JobOptions {
  /** Tells apart the Jobs of an operation that have the same action. */
  readonly attempt?: string;
  readonly onRefused?: (() => Promise<void>) | undefined;
}

/** Safe to repeat, because the same request finds the same Job. */
export async function askIssuer(
  context: Pick<CredentialContext, 'worker' | 'id' | 'clock' | 'call' | 'within' | 'passGate'> & {
    readonly state: Pick<CredentialState, 'path'>;
  },
  { issuer, secretKey }: CredentialProgress,
  action: IssuerAction & { readonly current: number },
  { attempt = '', onRefused }: JobOptions = {},
): Promise<IssuerJobResult> {
  const issuers = context.worker?.issuers;
  // The configuration has changed since another bot pod planned the operation, and perhaps started this Job.
  if (issuers === undefined) return { state: 'unconfirmed', reason: 'invalid-request' };
  const id = [context.id, secretKey, action.action, attempt].join(' ');
  const request = { ...action, id, entry: { issuer, secretKey, path: context.state.path } };
  const outcome = await runWorkerJob(context, {
    start: async (call) => issuers.start(request, permitted(await context.passGate(), call)),
    wait: (call) => issuers.awaitOutcome(request, call),
    onRefused,
  });
  return outcome.state === 'running'
    ? { state: 'unconfirmed', reason: 'timed-out', isRunning: true }
    : outcome;
}

const advice: Partial<Readonly<Record<WorkerFailure, Wording>>> = {
  conflict: 'Check the secret’s history before you try again.',
  'issuer-rate-limited': 'Try again in a few minutes.',
  'key-limit':
    'Try again in 3 minutes, when the worker can remove a key from an interrupted rotation. If that doesn’t help, revoke the credential that you no longer use.',
  'change-reverted': 'Look for the reason in the app’s log, such as a password rule. Then try again.',
  'admin-required': 'Give the issuer a `secretName`, then try again.',
  'accepts-anything': 'Correct the issuer’s URL or `request`, then try again.',
  'stored-token': 'Remove the key from the issuer’s entries, and replace the token in the app yourself.',
  'several-secrets':
    'In the app, delete every secret of the client except the one in Vault. After an interrupted rotation, that is the newest. Then try again.',
  'login-not-allowed': 'Use an account that can log in with a password alone, or change this one by hand.',
  'credential-deleted': 'Choose a newer version, or rotate the secret again.',
  'stored-invalid':
    'Make sure that Vault has a working credential for the configured identity, and that the account isn’t locked. Then try again.',
};

export function issuerError(
  { issuer }: CredentialProgress,
  reason: WorkerFailure,
  state: string,
): ChatelaineError {
  return new ChatelaineError({
    code: 'issuer-failed',
    activity: `running the worker for ${issuer}`,
    problem: describeWorkerFailure(reason),
    state,
    next: advice[reason] ?? say`Check the issuer ${issuer} with ${suggest('vault doctor')}, then try again.`,
  });
}
