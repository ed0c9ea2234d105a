/** Refuses a new password that would lock apps out of their database. */

import { ChatelaineError } from '../core/errors.ts';
import type { Wording } from '../core/message.ts';
import { say, suggest } from '../core/message.ts';
import type { ObjectName, PropertyName } from '../core/names.ts';
import { formatObjectName } from '../core/names.ts';
import type { DatabaseUser } from '../ports/databases.ts';
import type { SyncedSecret } from '../ports/secret-sync.ts';
import type { SecretValues } from '../ports/vault.ts';
import type { WorkloadKind } from '../ports/workloads.ts';
import { reconcilerOf } from '../ports/workloads.ts';
import type { DatabaseUsage } from './database-usage.ts';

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
      state: 'Nothing changed.',
      next,
    });
  const named = users.find(({ username }) => username.length > 0);
  if (named !== undefined) {
    const { username, server, operator, kind, user } = named;
    throw refuse(
      `\`${username.join(', ')}\` is the name of ${server}’s user ${user}, not a password`,
      `Another name is a change in Git: ${operator}’s ${kind} ${formatObjectName(named)} has it, too.`,
    );
  }
  const blockedUser = users.find(({ updateBlocker }) => updateBlocker !== undefined);
  if (blockedUser?.updateBlocker !== undefined) {
    const { password, server, updateBlocker } = blockedUser;
    throw refuse(
      `${server} would keep the old ${password.join(', ')}: ${updateBlocker.why}`,
      updateBlocker.isAdoptable
        ? say`Have that proposed: ${suggest(`/secret adopt ${target} ${password.join(' ')}`)}. It would ${updateBlocker.fix}. Then rotate it again.`
        : `In Git, ${updateBlocker.fix}. Then rotate it again.`,
    );
  }
  const [superuser] = atStart.ofSuperuser;
  if (superuser !== undefined) {
    throw refuse(
      `\`${superuser}\` is the password of PostgreSQL’s superuser, which nothing sets there, so apps couldn’t start`,
      say`Change it in PostgreSQL first, then enter it: ${suggest(`/secret set ${target} ${superuser}`)}.`,
    );
  }
  // A first value is allowed, because a new database is waiting for it. Replacing the root password would lock out
  // mariadb-operator as well as the apps.
  const initialOnly = atStart.takenOnce.find((name) => existing.includes(name));
  if (initialOnly !== undefined) {
    throw refuse(
      `the server of the database took \`${initialOnly}\` when it was new, and takes no other one from its Secret`,
      say`Change it in the database first, then enter it: ${suggest(`/secret set ${target} ${initialOnly}`)}. Root’s of mariadb-operator 26.6 or newer is only entered: that changes it.`,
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
    wrong: `${quoted} has a ' in it, and the app’s init container can’t set such a password in PostgreSQL`,
    state: 'Nothing was written.',
    next: say`Enter another one, or have one generated: ${suggest(`/secret rotate ${target} ${quoted}`)}.`,
  });
}

interface PlannedItem extends ObjectName {
  readonly why?: string | undefined;
}

/** The parts of a delivery plan that show whether anything would keep the old password. */
interface DeliveryPlan {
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
      wrong: `${failingUser.server} would keep the old password: ${failingUser.problem}`,
      state: 'Nothing changed.',
      next: `Repair that first: the status of ${failingUser.kind} ${formatObjectName(failingUser)} says what is wrong.`,
    });
  }
  const failing = readers.find(({ ready }) => ready.status === 'False');
  if (failing === undefined) return;
  const name = formatObjectName(failing);
  throw new ChatelaineError({
    code: 'not-rotatable',
    doing: `rotating ${target}`,
    wrong: `External Secrets can’t sync ${name}, so its apps would not get the password that the database then wants`,
    state: 'Nothing changed.',
    next: say`Repair that first: ${suggest(`/secret status ${name}`)}`,
  });
}

/**
 * Throws not-rotatable if an ExternalSecret or a workload would keep the old password, which the database will
 * reject.
 */
export function assertAllGetNewPassword(
  { doing, target }: { readonly doing: string; readonly target: string },
  { readers, consumers }: DeliveryPlan,
  isRestartWanted: boolean,
): void {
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
    wrong: `${name} would keep the old password, ${consumer === outdatedItem ? 'so logins would fail' : 'which the database then refuses'}: ${outdatedItem.why ?? 'it can’t be updated'}`,
    state: 'Nothing changed.',
    next: adviceFor(target, consumer === outdatedItem ? consumer.kind : undefined),
  });
}

function adviceFor(target: string, kind: WorkloadKind | undefined): Wording {
  if (kind === undefined) return 'Change that first, then ask again.';
  const reconciler = reconcilerOf(kind);
  return reconciler?.manualUpdate !== undefined
    ? `In Git, add \`${reconciler.manualUpdate.watchLabel}\` to spec.target.template.metadata.labels of its ExternalSecret: then ${reconciler.deployer} upgrades it at once.`
    : say`Ask somebody who may restart it. Or ask again with \`--no-restart\`, restart it yourself, and at once the others: ${suggest(`/secret sync ${target} --restart`)}.`;
}
