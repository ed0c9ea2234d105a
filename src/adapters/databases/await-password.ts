/** Waits until an operator has set a new password in its database. */

import { backoff } from '../../core/async/backoff.ts';
import type { Call } from '../../core/async/call.ts';
import { pollUntilDeadline } from '../../core/async/poll.ts';
import { isTransient } from '../../core/errors.ts';
import type { DatabaseUserName, PasswordOutcome } from '../../core/ports/databases.ts';
import type { Reason } from '../../core/reasons/reason.ts';
import { undefinedIfMissing } from '../clients/kubernetes/api.ts';
import { type DatabasesContext, operators, readUsers } from './objects.ts';
import type { DatabaseOperator, Progress } from './operators.ts';

/**
 * Reads how far the operator has got with setting a user's password. Returns undefined if the object that declared
 * the user is gone, or no longer declares the user.
 */
export async function readProgress(
  { api }: DatabasesContext,
  { kind, namespace, name, user }: DatabaseUserName,
  call: Call,
): Promise<Progress | undefined> {
  const activity = `reading ${kind} ${namespace}/${name}`;
  const object = await undefinedIfMissing(api.get({ kind, namespace, name }, activity, call));
  return object === undefined
    ? undefined
    : readUsers(kind, object).users.find((each) => each.user === user)?.progress;
}

/** The first pause between polls. It is short because the operator usually needs less than a second. */
const firstPauseMs = 50;

/**
 * How long to wait for an operator that doesn't report its progress. According to its source code, it starts as soon
 * as the Secret changes.
 */
const silentOperatorWaitMs = 3_000;

/**
 * How long a failure must last. The status doesn't say which version of the Secret an error is about, and the operator
 * reports a new version before it clears the error that an older one caused.
 */
const staleErrorMs = 15_000;

export async function awaitPassword(
  context: DatabasesContext,
  user: DatabaseUserName,
  { before, call }: { readonly before: readonly string[]; readonly call: Call },
): Promise<PasswordOutcome> {
  const { clock, pollMs } = context;
  const operator = operators[user.kind];
  let last: PasswordOutcome = { state: 'late', reason: { code: 'api-server-not-responding' } };
  if (operator.reportsOnlyErrors === true)
    await clock.sleep(silentOperatorWaitMs, call.signal).catch(() => undefined);
  const intervalMs = (pauses: number): number => backoff({ initialMs: firstPauseMs, maxMs: pollMs }, pauses);
  let failingSince: number | undefined;
  const outcome = await pollUntilDeadline({ clock, call }, { intervalMs }, async () => {
    try {
      last = outcomeOf(operator, before, await readProgress(context, user, call));
      failingSince = last.state === 'failed' ? (failingSince ?? clock.monotonic()) : undefined;
      const mayBeStale = failingSince !== undefined && clock.monotonic() - failingSince < staleErrorMs;
      if (last.state !== 'late' && !mayBeStale) return last;
    } catch (error) {
      if (!isTransient(error) && !call.signal.aborted) throw error;
    }
    return undefined;
  });
  return outcome ?? last;
}

function silentOutcome(operator: string, problem: Reason | undefined): PasswordOutcome {
  if (problem !== undefined) return { state: 'late', reason: problem };
  return { state: 'unverifiable', reason: { code: 'operator-silent', operator } };
}

/** Returns `late` until the outcome is known. */
function outcomeOf(
  { operator, server, reportsOnlyErrors }: DatabaseOperator,
  before: readonly string[],
  progress: Progress | undefined,
): PasswordOutcome {
  if (progress === undefined) return { state: 'gone' };
  const { seen, set, problem } = progress;
  if (reportsOnlyErrors === true) return silentOutcome(operator, problem);
  if (seen === undefined || before.includes(seen)) {
    const reason = problem ?? { code: 'password-not-seen', operator };
    return {
      state: 'late',
      reason,
      isUnchanged: problem === undefined && seen !== undefined && set === seen,
    };
  }
  if (problem !== undefined) return { state: 'failed', reason: problem };
  if (set === seen) return { state: 'set' };
  return { state: 'late', reason: { code: 'password-not-set', operator, server } };
}
