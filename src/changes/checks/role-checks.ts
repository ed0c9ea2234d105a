/** The checks of a user pair's switch, and of new dynamic credentials. */

import { formatObjectName } from '../../core/names/names.ts';
import type { Refusal } from '../../keys/refusals/refusal.ts';
import { checkIdle } from '../holders/active-user.ts';
import type { ChangeCheck, PlannedChange } from './change.ts';

export const roleChecks: readonly ChangeCheck[] = [
  checkIdleUser,
  checkUsernameSwitches,
  checkAllSwitch,
  checkCredentialsAreFetched,
];

/** A switch gives the idle login a new password, so no app may use it. An undo doesn't, so its password must work. */
function checkIdleUser({ target, source }: PlannedChange): Refusal | undefined {
  if (source.type !== 'user-pair') return undefined;
  const { login, isUndo } = source;
  if (!isUndo) return checkIdle(target, login);
  if (!login.isIdlePasswordUncertain) return undefined;
  return { code: 'idle-password-uncertain', target, idle: login.idle.role.name };
}

/** Threat: a Secret with one user's name and the other user's password. */
function checkUsernameSwitches({ target, source }: PlannedChange): Refusal | undefined {
  if (source.type !== 'user-pair') return undefined;
  const { login, idleUser: user } = source;
  const template = login.idle.text;
  if (template === undefined || (template.includes(user) && template !== login.active.text)) return undefined;
  return { code: 'username-not-switched', target, user };
}

function checkAllSwitch({ target, source, delivery }: PlannedChange): Refusal | undefined {
  const skipped = delivery.readers.find(({ state }) => state === 'skipped');
  if (source.type !== 'user-pair' || skipped === undefined) return undefined;
  const reader = formatObjectName(skipped);
  return { code: 'reader-not-switched', target, reader, user: source.activeUser, reason: skipped.reason };
}

function checkCredentialsAreFetched({ source }: PlannedChange): Refusal | undefined {
  const blocker = source.type === 'dynamic-role' ? source.reader.updateBlocker : undefined;
  return blocker && { code: 'credentials-blocked', blocker };
}
