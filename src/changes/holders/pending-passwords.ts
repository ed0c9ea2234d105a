/** Asks the database operators whether they have applied the passwords of an earlier, unverified write. */

import { within } from '../../core/async/call.ts';
import { decisionTimeoutMs } from '../../core/async/decision.ts';
import { formatObjectName, type VaultPath } from '../../core/names/names.ts';
import type {
  DatabaseUser,
  DatabaseUserName,
  PasswordOutcome,
  ValueChange,
} from '../../core/ports/databases.ts';
import { readChanges } from '../../keys/metadata/changes.ts';
import { createdTimeOf, type Dated } from '../../keys/metadata/dates.ts';
import { databaseUserKey, readAllSeenSecrets } from '../../keys/metadata/seen-secrets.ts';
import { readVerifiedVersion } from '../../keys/metadata/versions.ts';
import type { PlanContext } from '../delivery/plan/context.ts';
import { findDatabaseUsage } from '../delivery/plan/database-usage.ts';
import { roundingMs } from '../delivery/plan/refresh-delay.ts';
import type { DatabaseUserProgress } from '../delivery/state.ts';
import { noSecretSeen } from '../delivery/steps/await-databases.ts';

type OperatorState = 'applied' | 'unapplied' | 'unknown';

/** The operators have had their time since the write, so this only covers the requests to a responsive API server. */
const timeoutMs = 2_000;

/** Keys that no operator sets count as applied, and so do those of the users in `applied`. Changes nothing. */
export async function observeOperators(
  context: PlanContext,
  { metadata, ...change }: ValueChange & { readonly metadata: Dated },
  applied: readonly DatabaseUserName[] = [],
): Promise<OperatorState> {
  const { users, unchecked } = await findDatabaseUsage(context, change, context.call);
  const seen = readAllSeenSecrets(metadata);
  const states = await Promise.all(
    users
      .filter((user) => !applied.map(databaseUserKey).includes(databaseUserKey(user)))
      .map((user) => observeOperator(context, user, seen.get(databaseUserKey(user)))),
  );
  if (states.includes('unapplied')) return 'unapplied';
  return states.includes('unknown') || unchecked.length > 0 ? 'unknown' : 'applied';
}

/** Returns what the operator had seen before the bot last wrote the password, if it has seen nothing since. */
export async function findUnchangedBaseline(
  { databases, call }: PlanContext,
  user: DatabaseUserName,
  metadata: Dated,
): Promise<string | undefined> {
  const before = readAllSeenSecrets(metadata).get(databaseUserKey(user));
  return before !== undefined && before === (await databases.seenSecret(user, call)) ? before : undefined;
}

/**
 * Restoring the verified version's values doesn't change a Secret that has synced no later ones. Its operator has
 * nothing to notice, so whatever that has seen counts.
 */
export function withRestoredBaselines(
  { secretSync }: Pick<PlanContext, 'secretSync'>,
  users: DatabaseUserProgress[],
  { path, metadata }: { readonly path: VaultPath; readonly metadata: Dated },
  restores: number,
): DatabaseUserProgress[] {
  const verified = readVerifiedVersion(metadata) ?? 1;
  if (restores !== verified && restores !== readChanges(metadata).get(verified)?.restores) return users;
  const nextAt = Date.parse(createdTimeOf(metadata, verified + 1) ?? '');
  const unchanged = secretSync
    .readersOf(path)
    .filter(
      ({ refreshTime = '' }) =>
        verified === metadata.currentVersion || Date.parse(refreshTime) + roundingMs < nextAt,
    )
    .map(formatObjectName);
  return users.map((each) => (unchanged.includes(each.reader) ? { ...each, before: noSecretSeen } : each));
}

async function observeOperator(
  { databases, call }: PlanContext,
  user: DatabaseUser,
  before: string | undefined,
): Promise<OperatorState> {
  // Without a baseline, the bot hasn't written this password.
  if (before === undefined) return user.problem === undefined ? 'applied' : 'unapplied';
  const baseline = before === noSecretSeen ? undefined : before;
  const ask = (milliseconds: number): Promise<PasswordOutcome> =>
    within(call, milliseconds, 'asking the database operator', (bounded) =>
      databases.awaitPassword(user, baseline, bounded),
    );
  // An unapplied password uses up the whole wait, so the long one is only for a request that got no answer.
  const first = await ask(timeoutMs);
  const outcome = call.isDeciding && isSilent(first) ? await ask(decisionTimeoutMs) : first;
  if (outcome.state === 'set') return 'applied';
  const isLate = outcome.state === 'late' && !isSilent(outcome);
  return isLate || outcome.state === 'failed' ? 'unapplied' : 'unknown';
}

function isSilent(outcome: PasswordOutcome): boolean {
  return outcome.state === 'late' && outcome.reason.code === 'api-server-not-responding';
}
