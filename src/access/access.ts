/**
 * The operation that tracks a person's temporary access to dynamic Vault credentials.
 *
 * A teammate approves the access in Vault, and Vault revokes it. The bot only shows the commands to run, polls Vault,
 * and reports to the channel. A stolen bot token can do no more than that, and no access stays open if the bot dies.
 */

import { z } from 'zod';
import type { Clock } from '../core/call.ts';
import { retryWhileUnavailable } from '../core/call.ts';
import type { Action, Card, Inline, Text } from '../core/card.ts';
import { errorLines } from '../core/card.ts';
import { isTransient } from '../core/errors.ts';
import type { Actor } from '../core/names.ts';
import { RoleName, StoredActor } from '../core/names.ts';
import { poll, waitUntil } from '../core/poll.ts';
import type { OperationStatus, StepContext } from '../engine/operation.ts';
import { defineOperation } from '../engine/operation.ts';
import type { AccessRole } from '../ports/vault.ts';

/** The limit on stored logins of other people with the same role. */
const maxOtherLogins = 200;

export const AccessState = z.strictObject({
  role: z.strictObject({ mount: RoleName, name: RoleName }),
  /** The requester's name in Vault. */
  person: RoleName,
  asker: StoredActor,
  /** The duration in Vault's format, such as `1h` or `30m`. */
  length: z.string().max(8),
  reason: z.string().max(300),
  /** The people who can approve the request. Empty if there are too many to name. */
  approvers: z.array(StoredActor).max(3),
  /**
   * The AppRole secret ID that the approver registers for this request. It is not secret, because nobody else can log
   * in with it.
   */
  ticket: z.string().max(64),
  askedUntil: z.string().max(64),
  /** When the secret ID expires. */
  fetchUntil: z.string().max(64).optional(),
  /** The logins that already existed at approval, which therefore belong to other people. */
  otherLogins: z.array(z.string().max(200)).max(maxOtherLogins).optional(),
  login: z.string().max(200).optional(),
  /** When Vault revokes the login. */
  endsAt: z.string().max(64).optional(),
  /** True if the login has expired but Vault hasn't reported its revocation yet. */
  isOverdue: z.boolean().optional(),
  outcome: z.enum(['not approved', 'not used', 'ended']).optional(),
});

export type AccessState = z.infer<typeof AccessState>;

type Work = StepContext<AccessState>;

export const access = defineOperation({
  kind: 'access',
  state: AccessState,
  card: accessCard,
  check: ({ permissions, actor }) => permissions.require(actor, 'lease', {}),
  touches: 'no secret',
  isPending: ({ fetchUntil }) => fetchUntil === undefined,
  steps: [
    { name: 'approval', run: awaitApproval },
    { name: 'login', run: awaitLogin },
    { name: 'end', run: awaitEnd },
  ],
  repliesAtEnd: ({ outcome, role }, { actor }) =>
    outcome === undefined
      ? []
      : [{ state: 'info', title: [{ person: actor }, endWords(outcome, formatRole(role))] }],
});

/** Formats a role like `database/readonly`. */
export function formatRole({ mount, name }: AccessRole): string {
  return `${mount}/${name}`;
}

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

const pollMs = 3_000;

/** Polls until there is a result. The operation is waiting for a person anyway, so it also waits out a sealed Vault. */
function pollVault<T>(work: Work, intervalMs: number, check: () => Promise<T | undefined>): Promise<T> {
  return poll(work, { intervalMs }, () => retryWhileUnavailable(work.clock, work.call, check));
}

async function awaitApproval(work: Work): Promise<void> {
  const { vault, clock, call, log, state, requestId, actor } = work;
  const { role, person, ticket, askedUntil } = state;
  if (state.outcome !== undefined) return;
  if (state.fetchUntil === undefined) {
    const fetchUntil = await pollVault(work, pollMs, async () => {
      const found = await vault.accessTicket(role, person, ticket, call);
      return found ?? (isPast(clock, askedUntil) ? 'nobody' : undefined);
    });
    if (fetchUntil === 'nobody') return work.save({ outcome: 'not approved' });
    const otherLogins = await pollVault(work, pollMs, () => vault.accessLogins(role, call));
    await work.save({ fetchUntil, otherLogins: otherLogins.slice(0, maxOtherLogins) });
    log.info({ requestId, actor: actor.id, path: formatRole(role) }, 'access approved');
  }
  const { fetchUntil } = work.state;
  await work.reply(approvedCard({ ...state, fetchUntil }), 'is approved');
}

/** Vault reports an expired secret ID until it tidies up, and its clock may differ from the bot's. */
const clockSkewMs = 30_000;

function isPast(clock: Clock, time: string): boolean {
  return clock.now() > Date.parse(time) + clockSkewMs;
}

async function awaitLogin(work: Work): Promise<void> {
  const { vault, clock, call, log, state, requestId, actor } = work;
  if (state.outcome !== undefined) return;
  if (state.login === undefined) {
    const login = await findLogin(work);
    if (login === undefined) return work.save({ outcome: 'not used' });
    const endsAt = await retryWhileUnavailable(clock, call, () => vault.accessEnd(state.role, login, call));
    await work.save({ login, endsAt });
    log.info({ requestId, actor: actor.id, path: formatRole(state.role) }, 'access began');
  }
  // Release the lock, so that a requester who lost their shell can ask again. That needs another approval.
  await work.lock([]);
}

/** Returns undefined if nobody logged in with the secret ID in time. */
async function findLogin(work: Work): Promise<string | undefined> {
  const { vault, clock, call, state } = work;
  const { role, person, ticket, fetchUntil = '', otherLogins = [] } = state;
  let others: readonly string[] = otherLogins;
  let isGone = false;
  const login = await pollVault(work, pollMs, async () => {
    const before = await vault.accessLogins(role, call);
    const open = await vault.accessTicket(role, person, ticket, call);
    if (open !== undefined && !isPast(clock, fetchUntil)) {
      others = before;
      return undefined;
    }
    // If someone else logged in within the same few seconds, the two logins may be mixed up, and each card then shows
    // the other's end.
    const found = (await vault.accessLogins(role, call)).find((each) => !others.includes(each));
    // Vault consumes the secret ID a moment before it lists the login, so check once more.
    const isLastLook = isGone;
    isGone = true;
    return found ?? (isLastLook ? 'none' : undefined);
  });
  return login === 'none' ? undefined : login;
}

const endPollMs = 10_000;

async function awaitEnd(work: Work): Promise<void> {
  const { clock, log, state, requestId, actor } = work;
  const { role, login, endsAt = '' } = state;
  if (login === undefined) return;
  // A pod that died may have saved the login without showing it.
  work.show({});
  await waitUntil(work, { intervalMs: endPollMs }, async () => {
    if (await hasEnded(work, login)) return true;
    // The card must not say that the access has ended until Vault confirms it.
    if (isPast(clock, endsAt) && work.state.isOverdue !== true) work.show({ isOverdue: true });
    return false;
  });
  await work.save({ outcome: 'ended' });
  log.info({ requestId, actor: actor.id, path: formatRole(role) }, 'access ended');
}

async function hasEnded({ vault, call, state }: Work, login: string): Promise<boolean> {
  try {
    return (await vault.accessEnd(state.role, login, call)) === undefined;
  } catch (error) {
    if (!isTransient(error) || call.signal.aborted) throw error;
    return false;
  }
}

function accessCard(state: AccessState, { phase, fault }: OperationStatus): Card {
  const fields = [{ label: 'Reason', value: state.reason }];
  if (fault !== undefined) return { ...unseenCard(state, errorLines(fault)), fields };
  if (phase === 'ended') return endedCard(state, fields);
  if (state.login !== undefined) return openCard(state, fields);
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
function unseenCard({ role, length, fetchUntil }: AccessState, why: readonly Text[]): Card {
  const name = formatRole(role);
  if (fetchUntil === undefined)
    return { state: 'failure', title: `Nobody was let in to ${name}`, lines: why };
  return {
    state: 'warning',
    title: `When access to ${name} ends can’t be seen`,
    lines: [...why, `Vault ends it by itself, ${describeLength(length)} after the login.`],
  };
}

function approvedCard(state: AccessState): Card {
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

function openCard({ asker, role, login, endsAt, isOverdue }: AccessState, fields: Fields): Card {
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
    title: [{ person: asker }, endWords(outcome, formatRole(role))],
    lines: [endLines[outcome]],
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
function endWords(outcome: NonNullable<AccessState['outcome']>, name: string): string {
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

const endLines: Readonly<Record<NonNullable<AccessState['outcome']>, string>> = {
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
