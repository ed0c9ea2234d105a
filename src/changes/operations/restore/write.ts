/** The step that gets an earlier version written as the newest one. The bot never sees its values. */

import { say, suggest } from '../../../core/cards/message.ts';
import { ChatelaineError } from '../../../core/errors.ts';
import { assertPermitted, type Permit, type PermittedCall, permitted } from '../../../core/permit.ts';
import type { ViewName } from '../../../core/ports/fleet.ts';
import {
  describeWorkerFailure,
  type RestoreOutcome,
  type RestoreRequest,
  type WorkerFailure,
} from '../../../core/ports/worker.ts';
import type { StepContext } from '../../../engine/operation.ts';
import { despiteOutage, runWorkerJob, versionAfterJob } from '../../../engine/worker-job.ts';
import { compareRestored } from '../../write/compare-restored.ts';
import { isWriteFinished } from '../../write/write-step.ts';
import type { RestoreState } from './state.ts';

/** Restores a version with the Vault token of the person at the terminal. Only the CLI can do that. */
export type OwnLoginRestore = (
  view: ViewName,
  request: RestoreRequest,
  call: PermittedCall,
) => Promise<Outcome>;

/** `proxyVariable` is the environment variable whose proxy was the CLI's only route to Vault. */
type Outcome = RestoreOutcome & { readonly proxyVariable?: string | undefined };

type RestoreContext = StepContext<RestoreState>;

/**
 * Safe to repeat: the same request finds the same Job, and check-and-set lets only one write succeed. Throws unless
 * there is a new version to deliver.
 */
export async function writeRestored(context: RestoreContext, ownLogin?: OwnLoginRestore): Promise<void> {
  const { write, restores } = context.state;
  if (isWriteFinished(write)) return;
  const isResumed = write.state === 'intended';
  const started = context.clock.monotonic();
  const permit = await despiteOutage(context, () => context.passGate());
  await context.save({ write: { state: 'intended' } });
  const outcome = await attempt(context, permit, isResumed, ownLogin);
  const tookMs = Math.round(context.clock.monotonic() - started);
  if (outcome.state === 'restored')
    return context.save({ write: { state: 'written', version: outcome.version, tookMs } });
  // After a takeover, the version that is in the way may be from this operation's first attempt.
  const isCertain = outcome.state === 'not-written' && !isResumed;
  const newest = isCertain ? context.state.before : await versionAfterJob(context, context.state.path);
  if (newest === undefined || newest <= context.state.before)
    throw await notRestored(context, outcome, newest);
  const mismatch = await compareRestored(context, { written: newest, restores });
  await context.save({
    write: { state: 'unknown', version: newest, tookMs },
    ...(mismatch && { others: [...(context.state.others ?? []), mismatch] }),
  });
}

async function attempt(
  context: RestoreContext,
  permit: Permit,
  isResumed: boolean,
  ownLogin: OwnLoginRestore | undefined,
): Promise<Outcome> {
  const { id, worker, call, view, state } = context;
  const request = { id, path: state.path, version: state.restores, current: state.before };
  // The requester's own login is no port.
  assertPermitted(permit, `write ${state.path}`);
  // A bot pod that takes over from the CLI has neither the user's token nor their consent to use the worker.
  if (state.writer === 'requester')
    return ownLogin?.(view, request, permitted(permit, call)) ?? { state: 'unconfirmed', reason: 'killed' };
  if (worker === undefined) return { state: 'not-written', reason: 'invalid-request' };
  return runWorkerJob(context, {
    start: (each) => worker.startRestore(request, permitted(permit, each)),
    wait: (each) => worker.awaitRestore(request, each),
    onRefused: isResumed ? undefined : () => context.save({ write: { state: 'waiting' } }),
  });
}

/** The worker's wording doesn't fit if the CLI did the restore. */
const ownLoginFailures: Partial<Readonly<Record<WorkerFailure, string>>> = {
  'vault-unreachable': 'the CLI couldn’t reach Vault',
  'invalid-request':
    'your Vault token may be for another Vault, because VAULT_ADDR or BAO_ADDR isn’t set to this one’s URL, or an agent’s address replaces it',
  'vault-login':
    'there is no Vault token in VAULT_TOKEN, BAO_TOKEN, the token helper or the token file (BAO_TOKEN_PATH or ~/.vault-token)',
  'vault-denied': 'your Vault token has expired, or lacks the `read` and `update` capabilities on this path',
  'vault-unexpected': 'Vault sent an unexpected response',
  'write-unanswered': 'Vault didn’t confirm the write',
  killed: 'the CLI was stopped before it finished',
};

/** Withdraws the saved intent if nothing was written and nothing can be any more. */
async function notRestored(
  context: RestoreContext,
  outcome: Exclude<Outcome, { state: 'restored' }>,
  newest: number | undefined,
): Promise<ChatelaineError> {
  const { target, writer } = context.state;
  const reason = outcome.state === 'running' ? 'timed-out' : outcome.reason;
  const isOver = newest !== undefined && outcome.state !== 'running';
  if (isOver) await context.save({ write: { state: 'waiting' } });
  const problem =
    (writer === 'requester' ? ownLoginFailures[reason] : undefined) ?? describeWorkerFailure(reason);
  const variable = reason === 'vault-unreachable' ? outcome.proxyVariable : undefined;
  return new ChatelaineError({
    code: reason === 'conflict' ? 'vault-conflict' : 'restore-failed',
    activity: `undoing the change to ${target}`,
    problem: variable === undefined ? problem : `${problem} through the proxy in ${variable}`,
    state: isOver ? 'Nothing was undone.' : 'The change may have been undone, or may still be.',
    next: say`To check the versions, run ${suggest('secret history', { target })}.`,
    outcomeUnknown: !isOver,
  });
}
