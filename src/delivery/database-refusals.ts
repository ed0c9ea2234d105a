/** Refuses a new password that would lock apps out of their database. */

import { capitalise } from '../core/card.ts';
import { ChatelaineError } from '../core/errors.ts';
import type { Wording } from '../core/message.ts';
import { say, suggest } from '../core/message.ts';
import type { ObjectName, PropertyName } from '../core/names.ts';
import { formatObjectName } from '../core/names.ts';
import type { DatabaseUser } from '../ports/databases.ts';
import { clusterKind } from '../ports/other-holders.ts';
import type { SyncedSecret } from '../ports/secret-sync.ts';
import type { SecretValues } from '../ports/vault.ts';
import type { WorkloadKind } from '../ports/workloads.ts';
import { reconcilerOf } from '../ports/workloads.ts';
import type { DatabaseUsage } from './database-usage.ts';
import type { DeliveryState } from './state.ts';

/**
 * Throws not-rotatable, with advice, if a generated value for one of the keys would lock apps out (see `locksOut`).
 * `existing` lists the keys that already have a value in Vault.
 */
export function assertNotLockedOut(
  target: string,
  { users, atStart }: DatabaseUsage,
  existing: readonly PropertyName[],
): void {
  const refuse = (wrong: string, next: Wording): ChatelaineError =>
    new ChatelaineError({
      code: 'not-rotatable',
      doing: `rotating ${target}`,
      wrong,
      state: 'Nothing was changed.',
      next,
    });
  const named = users.find(({ username }) => username.length > 0);
  if (named !== undefined) {
    const { username, server, operator, kind, user } = named;
    throw refuse(
      `\`${username.join(', ')}\` is the name of ${server} user ${user}, not a password`,
      `To rename the user, change it in Git. The name also appears in the ${operator} ${kind} ${formatObjectName(named)}.`,
    );
  }
  const blockedUser = users.find(({ updateBlocker }) => updateBlocker !== undefined);
  if (blockedUser?.updateBlocker !== undefined) {
    const { password, server, updateBlocker } = blockedUser;
    throw refuse(
      `${server} would keep the old ${password.join(', ')}, because ${updateBlocker.why}`,
      updateBlocker.isAdoptable
        ? say`To fix this, ${updateBlocker.fix}. Run ${suggest(`/secret adopt ${target} ${password.join(' ')}`)} to open a pull request with that change, then try the rotation again after it is applied.`
        : `In Git, ${updateBlocker.fix}. Then try the rotation again.`,
    );
  }
  const [superuser] = atStart.ofSuperuser;
  if (superuser !== undefined) {
    throw refuse(
      `\`${superuser}\` is the PostgreSQL superuser password. A new value would not be applied to the database, so apps would fail to start`,
      say`Change it in PostgreSQL first, then enter the new password: ${suggest(`/secret set ${target} ${superuser}`)}.`,
    );
  }
  // Some passwords are read only when the database is first initialized. Generating their first value is allowed,
  // because the new database is waiting for it. Replacing an existing one is refused, because the database would keep
  // the old password. For the root password, that would lock out mariadb-operator as well as the apps.
  const initialOnly = atStart.takenOnce.find((name) => existing.includes(name));
  if (initialOnly !== undefined) {
    throw refuse(
      `the database only reads \`${initialOnly}\` during its initial setup, so it would ignore a new value`,
      say`Change it in the database first, then enter the new value: ${suggest(`/secret set ${target} ${initialOnly}`)}. If mariadb-operator 26.6 or later manages this password, you only need to enter the new value.`,
    );
  }
}

/**
 * Throws bad-argument if a password contains a single quote. The app's init container puts the password between
 * single quotes, so the app would no longer start.
 */
export function assertNoQuotes(target: string, { atStart }: DatabaseUsage, values: SecretValues): void {
  const quoted = atStart.ofApps.find((name) => values.get(name)?.includes("'") === true);
  if (quoted === undefined) return;
  throw new ChatelaineError({
    code: 'bad-argument',
    doing: `setting ${target}`,
    wrong: `the value of \`${quoted}\` contains a single quote ('), so the app’s init container can’t set it in PostgreSQL`,
    state: 'Nothing was written.',
    next: say`Enter a different password, or generate one: ${suggest(`/secret rotate ${target} ${quoted}`)}.`,
  });
}

interface PlannedItem extends ObjectName {
  readonly why?: string | undefined;
}

/** The parts of a delivery plan that show whether anything would keep the old password. */
interface DeliveryPlan extends Pick<DeliveryState, 'others'> {
  readonly readers: readonly (PlannedItem & { readonly state: string })[];
  readonly consumers: readonly (PlannedItem & {
    readonly kind: WorkloadKind;
    readonly outdated?: boolean | undefined;
  })[];
}

/**
 * Throws not-rotatable if an ExternalSecret or a database operator is already failing. The new password would then
 * reach either the app or its database, but not both.
 */
export function assertNothingFailing(
  target: string,
  readers: readonly SyncedSecret[],
  users: readonly DatabaseUser[] = [],
): void {
  const failingUser = users.find(({ problem }) => problem !== undefined);
  if (failingUser?.problem !== undefined) {
    throw new ChatelaineError({
      code: 'not-rotatable',
      doing: `rotating ${target}`,
      wrong: `${failingUser.server} would keep the old password because ${failingUser.problem}`,
      state: 'Nothing was changed.',
      next: `Check the status of ${failingUser.kind} ${formatObjectName(failingUser)} and fix the problem, then try again.`,
    });
  }
  const failing = readers.find(({ ready }) => ready.status === 'False');
  if (failing === undefined) return;
  const name = formatObjectName(failing);
  throw new ChatelaineError({
    code: 'not-rotatable',
    doing: `rotating ${target}`,
    wrong: `External Secrets can’t sync ${name}, so its workloads would not get the new database password`,
    state: 'Nothing was changed.',
    next: say`Fix the sync first. For details, run ${suggest(`/secret status ${name}`)}.`,
  });
}

/**
 * Throws not-rotatable if an ExternalSecret or a workload would keep the old password, which the database will
 * reject.
 */
export function assertAllGetNewPassword(
  { doing, target }: { readonly doing: string; readonly target: string },
  { readers, consumers, others }: DeliveryPlan,
  isRestartWanted: boolean,
): void {
  assertNoUnseenCluster(`${doing} ${target}`, others);
  const reader = readers.find(({ state }) => state === 'skipped');
  const consumer = isRestartWanted ? consumers.find(({ outdated }) => outdated === true) : undefined;
  const outdatedItem = reader ?? consumer;
  if (outdatedItem === undefined) return;
  const name =
    consumer === outdatedItem
      ? `${consumer.kind} ${formatObjectName(outdatedItem)}`
      : formatObjectName(outdatedItem);
  throw new ChatelaineError({
    code: 'not-rotatable',
    doing: `${doing} ${target}`,
    // The workload may be the database itself, so its message doesn't say which side rejects the login.
    wrong: `${name} would keep the old password, ${consumer === outdatedItem ? 'so logins would fail' : 'so it would lose access to the database'}. ${capitalise(outdatedItem.why ?? 'it can’t be updated')}`,
    state: 'Nothing was changed.',
    next: adviceFor(target, consumer === outdatedItem ? consumer.kind : undefined),
  });
}

function assertNoUnseenCluster(doing: string, others: DeliveryState['others'] = []): void {
  const unseen = others.find(({ kind }) => kind === clusterKind);
  if (unseen === undefined) return;
  throw new ChatelaineError({
    code: 'not-rotatable',
    doing,
    wrong: `Chatelaine has no current data from cluster ${unseen.name}. If an app there uses this password, it would be locked out`,
    state: 'Nothing was changed.',
    next: `Try again when cluster ${unseen.name} is reachable.`,
  });
}

function adviceFor(target: string, kind: WorkloadKind | undefined): Wording {
  if (kind === undefined) return 'Fix the problem, then try again.';
  const reconciler = reconcilerOf(kind);
  return reconciler?.manualUpdate !== undefined
    ? `In Git, add \`${reconciler.manualUpdate.watchLabel}\` to spec.target.template.metadata.labels in its ExternalSecret. ${reconciler.deployer} will then upgrade the release as soon as the Secret changes.`
    : say`If you don’t have permission to restart this workload, ask an admin to rotate the password. Otherwise, rotate it with \`--no-restart\`, restart the workload manually, and then immediately run ${suggest(`/secret sync ${target} --restart`)} to restart the other workloads.`;
}
