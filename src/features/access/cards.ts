/** The cards for a request for temporary access. */

import { botCommand } from '../../core/cards/bot-command.ts';
import type { Action, Card, Inline, Text } from '../../core/cards/card.ts';
import { errorLines } from '../../core/cards/error-card.ts';
import { shell } from '../../core/cards/shell-command.ts';
import type { Actor } from '../../core/names/names.ts';
import type { OperationStatus } from '../../engine/operation.ts';
import { approveCommand, fetchCommand, formatTicket } from './commands.ts';
import { type AccessState, formatRole } from './state.ts';

export function accessCard(state: AccessState, status: OperationStatus): Card {
  return { ...currentCard(state, status), fields: [{ label: 'Reason', value: state.reason }] };
}

function currentCard(state: AccessState, { phase, fault }: OperationStatus): Card {
  if (fault !== undefined) return untrackedCard(state, errorLines(fault));
  if (phase === 'ended') return endedCard(state);
  if (state.login !== undefined) return activeCard(state);
  if (state.fetchUntil !== undefined) return approvedCard(state);
  return requestCard(state);
}

function requestCard(state: AccessState): Card {
  const { asker, role, length, approvers, askedUntil, possibleLogins } = state;
  const howToApprove: readonly Text[] = [
    [...namesOf(approvers), ' can approve it until ', { time: askedUntil }, ', using their own Vault login:'],
    [{ code: `chatelaine lease approve ${formatTicket(state)} --for ${length}` }],
  ];
  const details = [withoutCli, [approveCommand(state, length)]];
  const request = `${formatRole(role)} for ${describeLength(length)}`;
  if (possibleLogins === undefined)
    return {
      state: 'waiting',
      title: [{ person: asker }, ` requested ${request}`],
      lines: [
        ...howToApprove,
        'To deny or cancel it, let it expire. It grants nothing until someone approves it in Vault.',
      ],
      details,
    };
  return {
    state: 'waiting',
    title: [{ person: asker }, ` requested ${request}, and may already have logged in`],
    lines: [
      `${unknownLogin} If no one has approved the request yet, it can still be approved.`,
      ...howToApprove,
    ],
    details,
  };
}

const withoutCli = 'If you haven’t installed the Chatelaine CLI, run this instead:';

const unknownLogin =
  'Someone logged in with this role while the request was pending, but Vault doesn’t report who it was.';

/** Shown when an error stops the bot from tracking the access. */
function untrackedCard({ role, length, fetchUntil }: AccessState, why: readonly Text[]): Card {
  const name = formatRole(role);
  if (fetchUntil === undefined)
    return {
      state: 'failure',
      title: `Can’t track the request for ${name}`,
      lines: [...why, 'The request can still be approved in Vault, but the approval won’t be shown here.'],
    };
  return {
    state: 'warning',
    title: `Can’t track when access to ${name} expires`,
    lines: [...why, `Vault will revoke the access automatically ${describeLength(length)} after the login.`],
  };
}

export function approvedCard(state: AccessState): Card {
  const { asker, role, fetchUntil = '' } = state;
  return {
    state: 'waiting',
    title: `Access to ${formatRole(role)} was approved`,
    lines: [
      [
        { person: asker },
        ', fetch your credentials by ',
        { time: fetchUntil },
        ', using your own Vault login:',
      ],
      [{ code: `chatelaine lease fetch ${formatTicket(state)}` }],
    ],
    details: [withoutCli, [fetchCommand(state)]],
  };
}

function activeCard(state: AccessState): Card {
  const { asker, role, login, possibleLogins, fetchUntil, endsAt, isOverdue, mayHaveEnded } = state;
  const latest = possibleLogins === undefined ? '' : ' at the latest';
  const until: Text =
    endsAt === undefined
      ? 'Vault will revoke the access when it expires.'
      : ['Vault will revoke the access ', { time: endsAt }, `${latest}.`];
  const revoke = (possibleLogins ?? [login])
    .map((each) => shell`bao lease revoke auth/lease/${formatRole(role)}/login/${each ?? ''}`)
    .reduce((first, second) => shell`${first}; ${second}`);
  const shared: readonly Text[] =
    possibleLogins === undefined ? [] : ['That command may also revoke someone else’s access.'];
  if (isOverdue === true) {
    return {
      state: 'warning',
      title: [{ person: asker }, ` may still have access to ${formatRole(role)}`],
      lines: [
        'The access has expired, but Vault hasn’t confirmed that it was revoked. The revocation will go through once Vault is unsealed and can reach the database.',
        ['If that doesn’t happen, a Vault admin can run ', revoke],
        ...shared,
      ],
      actions: [{ label: 'Vault status', command: botCommand('vault status') }],
    };
  }
  const details: readonly Text[] = [['To revoke it now, a Vault admin can run ', revoke], ...shared];
  if (fetchUntil === undefined || mayHaveEnded === true) {
    const why =
      fetchUntil === undefined
        ? `Chatelaine didn’t detect an approval. ${unknownLogin}`
        : 'Several people logged in at about the same time, and Vault doesn’t report which session belongs to whom. Some of those sessions have ended, and others are still active.';
    return {
      state: 'warning',
      title: [{ person: asker }, ` may still have access to ${formatRole(role)}`],
      lines: [why, until],
      details,
    };
  }
  return {
    state: 'working',
    title: [{ person: asker }, ` has access to ${formatRole(role)}`],
    lines: [until, ['If you finish early, run this in the same shell: ', shell`bao token revoke -self`]],
    details,
  };
}

function endedCard(state: AccessState): Card {
  const { asker, outcome = 'ended', login } = state;
  const { title, line } = describeOutcome(state);
  const isVerified = outcome === 'ended' && login !== undefined;
  return {
    state: isVerified ? 'success' : 'info',
    title: [{ person: asker }, title],
    lines: [line],
    actions: isVerified ? [] : [askAgain(state)],
  };
}

function askAgain({ role, length }: AccessState): Action {
  return {
    label: 'Request again',
    command: botCommand('secret lease', { target: formatRole(role), for: length }),
    opensForm: true,
  };
}

/** `title` is the part of the title that follows the person's name. */
export function describeOutcome({ role, login, outcome = 'ended' }: AccessState): {
  readonly title: string;
  readonly line: string;
} {
  const name = formatRole(role);
  const again = 'Request access again if you still need it.';
  switch (outcome) {
    case 'ended':
      return login === undefined
        ? {
            title: `’s approval for ${name} is no longer active`,
            line: `The approval is no longer valid. Chatelaine can’t tell whether it expired, was withdrawn, or was used for a session that has since ended. ${again}`,
          }
        : {
            title: ` no longer has access to ${name}`,
            line: 'Vault has revoked the token, and will remove any credentials that were issued with it.',
          };
    case 'not used':
      return {
        title: ` did not use their access to ${name}`,
        line: `The request was approved, but no one logged in before the approval expired. ${again}`,
      };
    // Say only that no approval was seen, because an approval, a login and the end of that login can all happen
    // between two of the bot's checks.
    case 'not approved':
      return {
        title: `’s request for ${name} has expired`,
        line: `Chatelaine didn’t detect an approval in time. ${login === undefined ? '' : `${unknownLogin} All such logins have ended. `}${again}`,
      };
  }
}

/** Formats names like `@bob or @carol`. */
function namesOf(approvers: readonly Actor[]): readonly Inline[] {
  if (approvers.length === 0) return ['Anyone else with access to this role'];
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
