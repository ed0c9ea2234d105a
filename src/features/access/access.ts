/**
 * The operation that tracks a person's temporary access to dynamic Vault credentials.
 *
 * A teammate approves the access in Vault, and Vault revokes it. The bot only shows the commands to run, polls Vault,
 * and reports to the channel. Because the bot neither grants nor revokes access, a stolen bot token can't grant any,
 * and access still ends on time if the bot dies.
 */

import { poll, waitUntil } from '../../core/async/poll.ts';
import { retryWhileUnavailable } from '../../core/async/retry.ts';
import type { Clock } from '../../core/clock.ts';
import { isTransient } from '../../core/errors.ts';
import { defineOperation, type StepContext } from '../../engine/operation.ts';
import { accessCard, approvedCard, describeOutcome } from './cards.ts';
import { AccessState, formatRole, maxOtherLogins } from './state.ts';

type AccessContext = StepContext<AccessState>;

export const access = defineOperation({
  kind: 'access',
  state: AccessState,
  card: accessCard,
  check: ({ permissions, actor }) => permissions.require(actor, 'lease', {}),
  deliveries: () => [],
  planSteps: ({ role, length }) => [
    { action: 'request-access', name: formatRole(role), settings: { for: length } },
  ],
  change: 'no value',
  touches: 'no secret',
  isPending: ({ fetchUntil }) => fetchUntil === undefined,
  steps: [
    { name: 'approval', run: awaitApproval },
    { name: 'login', run: awaitLogin },
    { name: 'end', run: awaitEnd },
  ],
  repliesAtEnd: (state, { actor }) =>
    state.outcome === undefined
      ? []
      : [{ state: 'info', title: [{ person: actor }, describeOutcome(state).title] }],
});

const pollMs = 3_000;

/**
 * Polls Vault until `check` has a result. If Vault is sealed or unreachable, it keeps retrying instead of failing,
 * because the operation is waiting for a person anyway.
 */
function pollVault<T>(
  context: AccessContext,
  intervalMs: number,
  check: () => Promise<T | undefined>,
): Promise<T> {
  return poll(context, { intervalMs }, () => retryWhileUnavailable(context.clock, context.call, check));
}

async function awaitApproval(context: AccessContext): Promise<void> {
  const { vault, call, log, state, requestId, actor } = context;
  const { role } = state;
  if (state.outcome !== undefined || state.login !== undefined) return;
  if (state.fetchUntil === undefined) {
    if (state.otherLogins === undefined) {
      const logins = await pollVault(context, pollMs, () => vault.accessLogins(role, call));
      await context.save({ otherLogins: logins.slice(0, maxOtherLogins) });
    }
    if (!(await pollVault(context, pollMs, () => checkApproval(context)))) {
      const { possibleLogins } = context.state;
      return possibleLogins === undefined
        ? context.save({ outcome: 'not approved' })
        : saveLogins(context, possibleLogins);
    }
    log.info({ requestId, actor: actor.id, path: formatRole(role) }, 'access approved');
  }
  await context.reply(approvedCard(context.state), 'is approved');
}

/**
 * Returns whether the request was approved, or undefined while it is still open. A teammate approves by registering
 * the request's AppRole secret ID in Vault.
 *
 * The requester's login consumes that secret ID. If both happen between two checks, the only trace is a new login, so
 * every new login is saved as possibly the requester's.
 */
async function checkApproval(context: AccessContext): Promise<boolean | undefined> {
  const { vault, clock, call, state } = context;
  const { role, person, ticket, askedUntil, otherLogins = [], possibleLogins = [] } = state;
  const isExpired = isPast(clock, askedUntil);
  // List the logins before looking up the secret ID. If the secret ID then turns out to be unused, none of these
  // logins can have come from it.
  const logins = await vault.accessLogins(role, call);
  const fetchUntil = await vault.accessTicket(role, person, ticket, call);
  if (fetchUntil !== undefined) {
    await context.save({
      fetchUntil,
      otherLogins: logins.slice(0, maxOtherLogins),
      possibleLogins: undefined,
    });
    return true;
  }
  const added = logins.filter((each) => !otherLogins.includes(each)).slice(0, maxOtherLogins);
  if (added.some((each) => !possibleLogins.includes(each))) await context.save({ possibleLogins: added });
  return isExpired ? false : undefined;
}

/**
 * The margin before an expiry time counts as past, because Vault's clock may differ from the bot's. The bot checks
 * the time itself, because Vault keeps reporting an expired secret ID until it tidies up.
 */
const clockSkewMs = 30_000;

function isPast(clock: Clock, time: string): boolean {
  return clock.now() > Date.parse(time) + clockSkewMs;
}

async function awaitLogin(context: AccessContext): Promise<void> {
  const { log, state, requestId, actor } = context;
  if (state.outcome !== undefined) return;
  if (state.login === undefined) {
    const logins = await findLogins(context);
    if (logins === 'unused') return context.save({ outcome: 'not used' });
    if (logins.length === 0) return context.save({ outcome: 'ended' });
    await saveLogins(context, logins);
    log.info({ requestId, actor: actor.id, path: formatRole(state.role) }, 'access began');
  }
  // Release the lock, so that a requester who lost their shell can ask again. That needs another approval.
  await context.lock([]);
}

/** Waits until the secret ID is used or expires. Returns the logins that may have come from it. */
async function findLogins(context: AccessContext): Promise<readonly string[] | 'unused'> {
  const { vault, clock, call, state } = context;
  const { role, person, ticket, fetchUntil = '', otherLogins = [] } = state;
  const found = new Set<string>();
  let others: readonly string[] = otherLogins;
  let isGone = false;
  let isExpired = false;
  return pollVault<readonly string[] | 'unused'>(context, pollMs, async () => {
    const before = await vault.accessLogins(role, call);
    if ((await vault.accessTicket(role, person, ticket, call)) !== undefined) {
      others = before;
      isExpired = clock.now() > Date.parse(fetchUntil);
      return isPast(clock, fetchUntil) ? 'unused' : undefined;
    }
    for (const each of await vault.accessLogins(role, call)) if (!others.includes(each)) found.add(each);
    // Vault consumes the secret ID a moment before it lists the login, so check once more.
    const isLastCheck = isGone;
    isGone = true;
    if (!isLastCheck) return undefined;
    return found.size === 0 && isExpired ? 'unused' : [...found].slice(0, maxOtherLogins);
  });
}

async function saveLogins(context: AccessContext, logins: readonly string[]): Promise<void> {
  const { vault, clock, call, state } = context;
  const ends: string[] = [];
  for (const login of logins) {
    const end = await retryWhileUnavailable(clock, call, () => vault.accessEnd(state.role, login, call));
    if (end !== undefined) ends.push(end);
  }
  await context.save({
    login: logins[0],
    endsAt: ends.toSorted().at(-1),
    ...(logins.length > 1 ? { possibleLogins: [...logins] } : {}),
  });
}

const endPollMs = 10_000;

async function awaitEnd(context: AccessContext): Promise<void> {
  const { clock, log, state, requestId, actor } = context;
  const { role, login, endsAt = '' } = state;
  if (login === undefined) return;
  const logins = state.possibleLogins ?? [login];
  // Refresh the Slack message, because a bot pod that died may have saved the login without showing it.
  context.update({});
  await waitUntil(context, { intervalMs: endPollMs }, async () => {
    let ended = 0;
    for (const each of logins) if (await hasEnded(context, each)) ended += 1;
    if (ended === logins.length) return true;
    if (ended > 0 && context.state.mayHaveEnded !== true) context.update({ mayHaveEnded: true });
    // The card must not say that the access has ended until Vault confirms it.
    if (isPast(clock, endsAt) && context.state.isOverdue !== true) context.update({ isOverdue: true });
    return false;
  });
  await context.save({ outcome: state.fetchUntil === undefined ? 'not approved' : 'ended' });
  log.info({ requestId, actor: actor.id, path: formatRole(role) }, 'access ended');
}

async function hasEnded({ vault, call, state }: AccessContext, login: string): Promise<boolean> {
  try {
    return (await vault.accessEnd(state.role, login, call)) === undefined;
  } catch (error) {
    if (!isTransient(error) || call.signal.aborted) throw error;
    return false;
  }
}
