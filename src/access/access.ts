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

/*
 * A person's access to what Vault makes credentials for, for a while. Another person lets them in, and Vault ends it. The bot says
 * what to run, looks, and tells the channel: a stolen token of its own can do no more, and nothing is left open if it dies.
 */

/** They are of people whom others have let in. */
const maxOtherLogins = 200;

export const AccessState = z.strictObject({
  role: z.strictObject({ mount: RoleName, name: RoleName }),
  /** Their name in Vault. */
  person: RoleName,
  asker: StoredActor,
  /** As Vault takes it: `1h`, `30m`. */
  length: z.string().max(8),
  reason: z.string().max(300),
  /** Who can let them in; empty if they are too many to be named. */
  approvers: z.array(StoredActor).max(3),
  /** What is registered in Vault for this request alone. It is no secret: nobody else can log in with it. */
  ticket: z.string().max(64),
  askedUntil: z.string().max(64),
  /** Until when the ticket is good. */
  fetchUntil: z.string().max(64).optional(),
  /** Logins that were open when it was registered: those of others. */
  otherLogins: z.array(z.string().max(200)).max(maxOtherLogins).optional(),
  login: z.string().max(200).optional(),
  /** When Vault ends the login. */
  endsAt: z.string().max(64).optional(),
  /** Its time is over, and Vault has not said yet that it has ended. */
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

/** `database/readonly` */
export function formatRole({ mount, name }: AccessRole): string {
  return `${mount}/${name}`;
}

/** What somebody else runs: how long a login lasts, then the ticket for it. */
function approveCommand({ role, person, length, ticket }: AccessState): string {
  const path = `auth/lease/${formatRole(role)}/role/${person}`;
  return `bao write ${path}/token-ttl token_ttl=${length} && bao write ${path}/custom-secret-id secret_id=${ticket}`;
}

/** What the person runs then. The token stays in the shell, so that `bao token revoke -self` can end it earlier. */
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

/** Vault names a ticket that is too old until it tidies up, and its clock may differ from ours. */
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
  // Whoever has lost their shell can ask again: it takes another approval.
  await work.lock([]);
}

/** Undefined if nobody has used the ticket in time. */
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
    // If somebody else has logged in within the same seconds, their end may be shown here, and ours there.
    const found = (await vault.accessLogins(role, call)).find((each) => !others.includes(each));
    // Vault takes the ticket a moment before it lists the login.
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
  // A replica that died may have seen it begin, and not said so.
  work.show({});
  await waitUntil(work, { intervalMs: endPollMs }, async () => {
    if (await hasEnded(work, login)) return true;
    // Nobody is to think that it is over because the clock says so.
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

/** The bot can't look any more. */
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

/** After the person's name. */
function endWords(outcome: NonNullable<AccessState['outcome']>, name: string): string {
  switch (outcome) {
    case 'ended':
      return ` has no access to ${name} any more`;
    case 'not used':
      return ` got no access to ${name}`;
    // Who logs in the very moment that it is approved is faster than the bot looks.
    case 'not approved':
      return `’s request for ${name} has expired`;
  }
}

const endLines: Readonly<Record<NonNullable<AccessState['outcome']>, string>> = {
  ended: 'Vault has ended the login, and removes the credentials that it had fetched.',
  'not approved': 'No approval was seen in time. Ask again if it is still needed.',
  'not used': 'It was approved, and nobody logged in with it in time. Ask again if it is still needed.',
};

/** `@bob or @carol` */
function namesOf(approvers: readonly Actor[]): readonly Inline[] {
  if (approvers.length === 0) return ['Anybody else who has access to it'];
  return approvers.flatMap((person, index): Inline[] => [
    ...(index === 0 ? [] : [index === approvers.length - 1 ? ' or ' : ', ']),
    { person },
  ]);
}

/** `1 h` */
export function describeLength(length: string): string {
  return length.replace(/^(\d+)(h|m)$/, (_all, amount: string, unit: string) =>
    unit === 'h' ? `${amount} h` : `${amount} min`,
  );
}
