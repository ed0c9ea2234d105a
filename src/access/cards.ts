/** The cards for a request for temporary access. */

import type { Action, Card, Inline, Text } from '../core/card.ts';
import { errorLines } from '../core/error-card.ts';
import type { Actor } from '../core/names.ts';
import type { OperationStatus } from '../engine/operation.ts';
import { AccessState, formatRole } from './state.ts';

/** The command for the approver. It sets the login's duration, then registers the secret ID. */
function approveCommand({ role, person, length, ticket }: AccessState): string {
  const path = `auth/lease/${formatRole(role)}/role/${person}`;
  return `bao write ${path}/token-ttl token_ttl=${length} && bao write ${path}/custom-secret-id secret_id=${ticket}`;
}

/**
 * The command for the requester. The token stays in the shell, so that `bao token revoke -self` can revoke it early.
 */
function fetchCommand({ role, person, ticket }: AccessState): string {
  const path = `auth/lease/${formatRole(role)}`;
  return `token=$(bao write -field=token ${path}/login secret_id=${ticket} role_id=$(bao read -field=role_id ${path}/role/${person}/role-id)) && export BAO_TOKEN=$token && bao read ${role.mount}/creds/${role.name}`;
}

export function accessCard(state: AccessState, { phase, fault }: OperationStatus): Card {
  const fields = [{ label: 'Reason', value: state.reason }];
  if (fault !== undefined) return { ...untrackedCard(state, errorLines(fault)), fields };
  if (phase === 'ended') return endedCard(state, fields);
  if (state.login !== undefined) return activeCard(state, fields);
  if (state.fetchUntil !== undefined) return { ...approvedCard(state), fields };
  return {
    state: 'waiting',
    title: [
      { person: state.asker },
      ` asks for ${formatRole(state.role)} for ${describeLength(state.length)}`,
    ],
    lines: [
      [
        ...namesOf(state.approvers),
        ' can approve it until ',
        { time: state.askedUntil },
        ', with their own login to Vault:',
      ],
      [{ code: approveCommand(state) }],
    ],
    fields,
  };
}

type Fields = Card['fields'];

/** Shown when an error stops the bot from tracking the access. */
function untrackedCard({ role, length, fetchUntil }: AccessState, why: readonly Text[]): Card {
  const name = formatRole(role);
  if (fetchUntil === undefined)
    return { state: 'failure', title: `Nobody was let in to ${name}`, lines: why };
  return {
    state: 'warning',
    title: `When access to ${name} ends can’t be seen`,
    lines: [...why, `Vault ends it by itself, ${describeLength(length)} after the login.`],
  };
}

export function approvedCard(state: AccessState): Card {
  const { asker, role, fetchUntil = '' } = state;
  return {
    state: 'waiting',
    title: `${formatRole(role)}: approved, not fetched yet`,
    lines: [
      [{ person: asker }, ', fetch it until ', { time: fetchUntil }, ', with your own login to Vault:'],
      [{ code: fetchCommand(state) }],
    ],
  };
}

function activeCard({ asker, role, login, endsAt, isOverdue }: AccessState, fields: Fields): Card {
  const until: Text = endsAt === undefined ? 'Vault ends it.' : ['Vault ends it at ', { time: endsAt }, '.'];
  const revoke = { code: `bao lease revoke auth/lease/${formatRole(role)}/login/${login}` };
  if (isOverdue === true) {
    return {
      state: 'warning',
      title: [{ person: asker }, ` may still have access to ${formatRole(role)}`],
      lines: [
        'Its time is over, but Vault hasn’t said that it has ended: it does that as soon as it is unsealed and reaches the database.',
        ['If it doesn’t, a Vault administrator can: ', revoke],
      ],
      fields,
      actions: [{ label: 'Vault status', command: 'vault status' }],
    };
  }
  return {
    state: 'working',
    title: [{ person: asker }, ` has access to ${formatRole(role)}`],
    lines: [until, ['Done earlier? In the same shell: ', { code: 'bao token revoke -self' }]],
    fields,
    details: [['A Vault administrator can end it now: ', revoke]],
  };
}

function endedCard(state: AccessState, fields: Fields): Card {
  const { asker, role, outcome = 'ended' } = state;
  return {
    state: outcome === 'ended' ? 'success' : 'info',
    title: [{ person: asker }, outcomeTitle(outcome, formatRole(role))],
    lines: [outcomeLines[outcome]],
    fields,
    actions: outcome === 'ended' ? [] : [askAgain(state)],
  };
}

function askAgain({ role, length }: AccessState): Action {
  return {
    label: 'Ask again',
    command: `secret lease ${formatRole(role)} --for ${length}`,
    opensForm: true,
  };
}

/** Returns the part of the title that follows the person's name. */
export function outcomeTitle(outcome: NonNullable<AccessState['outcome']>, name: string): string {
  switch (outcome) {
    case 'ended':
      return ` has no access to ${name} any more`;
    case 'not used':
      return ` got no access to ${name}`;
    // The wording is cautious, because the bot misses an approval that is used before its next poll.
    case 'not approved':
      return `’s request for ${name} has expired`;
  }
}

const outcomeLines: Readonly<Record<NonNullable<AccessState['outcome']>, string>> = {
  ended: 'Vault has ended the login, and removes the credentials that it had fetched.',
  'not approved': 'No approval was seen in time. Ask again if it is still needed.',
  'not used': 'It was approved, and nobody logged in with it in time. Ask again if it is still needed.',
};

/** Formats names like `@bob or @carol`. */
function namesOf(approvers: readonly Actor[]): readonly Inline[] {
  if (approvers.length === 0) return ['Anybody else who has access to it'];
  return approvers.flatMap((person, index): Inline[] => [
    ...(index === 0 ? [] : [index === approvers.length - 1 ? ' or ' : ', ']),
    { person },
  ]);
}

/** Formats `1h` as `1 h`. */
export function describeLength(length: string): string {
  return length.replace(/^(\d+)(h|m)$/, (_all, amount: string, unit: string) =>
    unit === 'h' ? `${amount} h` : `${amount} min`,
  );
}
