/** Decides which logins get no issuer, and which entries a person has to confirm. */

import { type LoginType, loginPresets } from '../../../core/presets/presets.ts';
import type { ConfirmReason, EntryProposal, KeyFinding, Warning } from './finding.ts';
import { isDatabase } from './logins/login.ts';

const privilegedName =
  /^(?:postgres|root|mysql|sa|(?:\w*_|db|pg|rds|super)?admin(?:istrator)?|\w*super_?user|pg_\w+|streaming_replica)$/i;

function isPrivileged({ user = '', privilegedUsers }: EntryProposal): boolean {
  // MariaDB's accounts are named `USER@HOST`.
  const name = user.replace(/@.*/, '');
  return privilegedName.test(name) || privilegedUsers?.has(name) === true;
}

/** Runs again after every answer, because an answer can name a privileged user. */
export function applySafetyRules(finding: KeyFinding): KeyFinding {
  const { check, issuer } = finding;
  if (check === undefined && issuer === undefined) return finding;
  const objection = issuer && objectionTo(issuer);
  return {
    ...finding,
    class: issuer === undefined || objection !== undefined ? 'check' : 'issuer',
    check: check && withReasons(check, reasonsToConfirm(check)),
    issuer: issuer && objection === undefined ? withReasons(issuer, ['issuer']) : undefined,
    warnings: objection === undefined ? finding.warnings : [...finding.warnings, objection],
  };
}

function reasonsToConfirm(check: EntryProposal<LoginType>): readonly ConfirmReason[] {
  return [
    ...(loginPresets[check.type].url === undefined ? [] : ['vendor' as const]),
    ...(isPrivileged(check) && !check.isServers ? ['privileged-user' as const] : []),
  ];
}

function objectionTo(issuer: EntryProposal): Warning | undefined {
  const { type, user = '', managedUsers } = issuer;
  // Threat: the bot chooses a database's password, so a stolen bot token would make the thief that user.
  if (isDatabase(type) && isPrivileged(issuer)) return { code: 'privileged-login' };
  const by = managedUsers?.get(user.replace(/@.*/, ''));
  return by === undefined ? undefined : { code: 'managed', by };
}

function withReasons<Type extends string>(
  proposal: EntryProposal<Type>,
  reasons: readonly ConfirmReason[],
): EntryProposal<Type> {
  return { ...proposal, confirm: [...new Set([...proposal.confirm, ...reasons])] };
}
