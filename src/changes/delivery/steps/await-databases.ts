/** Waits until database operators have set a new password. */

import { decisionCall } from '../../../core/async/decision.ts';
import { settleAll } from '../../../core/async/promises.ts';
import { retryWhileUnavailable } from '../../../core/async/retry.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import type { PasswordOutcome } from '../../../core/ports/databases.ts';
import type { StepContext } from '../../../engine/operation.ts';
import { DatabaseUserProgress, type DeliveryState, isUnfinished } from '../state.ts';

type DatabasesState = Pick<DeliveryState, 'databaseUsers' | 'syncMs'>;
type PasswordProgress = Pick<DatabaseUserProgress, 'state' | 'reason'>;

export const noSecretSeen = 'none';

/**
 * Returns the database users, each with the version of the password's Secret that its operator has seen so far. This
 * must succeed before the write to Vault, because the bot later compares against that version to tell when the
 * database has the new password. By default, a version that is already recorded is kept.
 */
export async function recordDatabaseBaselines(
  context: StepContext<DatabasesState>,
  scope: 'all' | 'missing' = 'missing',
): Promise<DatabaseUserProgress[]> {
  const call = decisionCall(context);
  return Promise.all(
    context.state.databaseUsers.map(async (each) => {
      if (scope === 'missing' && each.before !== undefined) return each;
      const seen = await retryWhileUnavailable(context.clock, call, () =>
        context.databases.seenSecret(each, call),
      );
      return { ...each, before: seen ?? noSecretSeen };
    }),
  );
}

/**
 * Waits until the databases have the new password, because an app that restarts earlier couldn't log in. Safe to
 * repeat: the operators set the password, and the bot only watches. `updated` names the ExternalSecrets that have
 * synced the new password.
 */
export async function awaitDatabases(
  context: StepContext<DatabasesState>,
  updated: ReadonlySet<string>,
): Promise<void> {
  const databaseUsers = [...context.state.databaseUsers];
  const update = (index: number, next: DatabaseUserProgress): void => {
    databaseUsers[index] = next;
    context.update({ databaseUsers: [...databaseUsers] });
  };
  await settleAll(
    databaseUsers.map(async (each, index) => {
      if (!isUnfinished(each)) return;
      if (!updated.has(each.reader)) {
        update(index, {
          ...each,
          state: 'skipped',
          reason: { code: 'password-not-synced', externalSecret: each.reader },
        });
        return;
      }
      update(index, { ...each, state: 'working' });
      const started = context.clock.monotonic();
      const outcome = await awaitPassword(context, each);
      update(index, { ...each, ...outcome, tookMs: Math.round(context.clock.monotonic() - started) });
    }),
  );
}

/**
 * How long to wait for an operator that may have set the password already. In measurements, operators noticed a
 * changed Secret within 0.1 seconds.
 */
const alreadySetTimeoutMs = 5_000;

async function awaitPassword(
  context: StepContext<DatabasesState>,
  user: DatabaseUserProgress,
): Promise<PasswordProgress> {
  const { databases, state } = context;
  const before = user.before === noSecretSeen ? undefined : user.before;
  if (user.mayBeSet === true) {
    const early = await databases.awaitPassword(user, before, context.within(alreadySetTimeoutMs));
    if (early.state === 'late' && early.isUnchanged === true) return possiblyAlreadySet(user);
    if (early.state !== 'late') return progressOf(early);
  }
  const outcome = await databases.awaitPassword(
    user,
    before,
    context.within(state.syncMs, `password of ${user.kind} ${formatObjectName(user)}`),
  );
  if (user.mayBeSet === true && outcome.state === 'late' && outcome.isUnchanged === true)
    return possiblyAlreadySet(user);
  return progressOf(outcome);
}

function progressOf(outcome: PasswordOutcome): PasswordProgress {
  return { state: outcome.state, ...('reason' in outcome && { reason: outcome.reason }) };
}

function possiblyAlreadySet({ operator }: DatabaseUserProgress): PasswordProgress {
  return {
    state: 'unverifiable',
    reason: { code: 'password-may-be-set', operator },
  };
}

/** Whether pods that start now can log in to their databases, as far as the bot can tell. */
export function canLogIn({ databaseUsers }: Pick<DatabasesState, 'databaseUsers'>): boolean {
  return databaseUsers.every(({ state }) => state === 'set' || state === 'unverifiable');
}
