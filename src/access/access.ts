/**
 * The operation that tracks a person's temporary access to dynamic Vault credentials.
 *
 * A teammate approves the access in Vault, and Vault revokes it. The bot only shows the commands to run, polls Vault,
 * and reports to the channel. A stolen bot token can do no more than that, and no access stays open if the bot dies.
 */

import type { Clock } from '../core/clock.ts';
import { isTransient } from '../core/errors.ts';
import { poll, waitUntil } from '../core/poll.ts';
import { retryWhileUnavailable } from '../core/retry.ts';
import type { StepContext } from '../engine/operation.ts';
import { defineOperation } from '../engine/operation.ts';
import { accessCard, approvedCard, outcomeTitle } from './cards.ts';
import { AccessState, formatRole, maxOtherLogins } from './state.ts';

type AccessContext = StepContext<AccessState>;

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
      : [{ state: 'info', title: [{ person: actor }, outcomeTitle(outcome, formatRole(role))] }],
});

const pollMs = 3_000;

/** Polls until there is a result. The operation is waiting for a person anyway, so it also waits out a sealed Vault. */
function pollVault<T>(
  context: AccessContext,
  intervalMs: number,
  check: () => Promise<T | undefined>,
): Promise<T> {
  return poll(context, { intervalMs }, () => retryWhileUnavailable(context.clock, context.call, check));
}

async function awaitApproval(context: AccessContext): Promise<void> {
  const { vault, clock, call, log, state, requestId, actor } = context;
  const { role, person, ticket, askedUntil } = state;
  if (state.outcome !== undefined) return;
  if (state.fetchUntil === undefined) {
    const fetchUntil = await pollVault(context, pollMs, async () => {
      const found = await vault.accessTicket(role, person, ticket, call);
      return found ?? (isPast(clock, askedUntil) ? 'nobody' : undefined);
    });
    if (fetchUntil === 'nobody') return context.save({ outcome: 'not approved' });
    const otherLogins = await pollVault(context, pollMs, () => vault.accessLogins(role, call));
    await context.save({ fetchUntil, otherLogins: otherLogins.slice(0, maxOtherLogins) });
    log.info({ requestId, actor: actor.id, path: formatRole(role) }, 'access approved');
  }
  const { fetchUntil } = context.state;
  await context.reply(approvedCard({ ...state, fetchUntil }), 'is approved');
}

/** Vault reports an expired secret ID until it tidies up, and its clock may differ from the bot's. */
const clockSkewMs = 30_000;

function isPast(clock: Clock, time: string): boolean {
  return clock.now() > Date.parse(time) + clockSkewMs;
}

async function awaitLogin(context: AccessContext): Promise<void> {
  const { vault, clock, call, log, state, requestId, actor } = context;
  if (state.outcome !== undefined) return;
  if (state.login === undefined) {
    const login = await findLogin(context);
    if (login === undefined) return context.save({ outcome: 'not used' });
    const endsAt = await retryWhileUnavailable(clock, call, () => vault.accessEnd(state.role, login, call));
    await context.save({ login, endsAt });
    log.info({ requestId, actor: actor.id, path: formatRole(state.role) }, 'access began');
  }
  // Release the lock, so that a requester who lost their shell can ask again. That needs another approval.
  await context.lock([]);
}

/** Returns undefined if nobody logged in with the secret ID in time. */
async function findLogin(context: AccessContext): Promise<string | undefined> {
  const { vault, clock, call, state } = context;
  const { role, person, ticket, fetchUntil = '', otherLogins = [] } = state;
  let others: readonly string[] = otherLogins;
  let isGone = false;
  const login = await pollVault(context, pollMs, async () => {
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
    const isLastCheck = isGone;
    isGone = true;
    return found ?? (isLastCheck ? 'none' : undefined);
  });
  return login === 'none' ? undefined : login;
}

const endPollMs = 10_000;

async function awaitEnd(context: AccessContext): Promise<void> {
  const { clock, log, state, requestId, actor } = context;
  const { role, login, endsAt = '' } = state;
  if (login === undefined) return;
  // A pod that died may have saved the login without showing it.
  context.show({});
  await waitUntil(context, { intervalMs: endPollMs }, async () => {
    if (await hasEnded(context, login)) return true;
    // The card must not say that the access has ended until Vault confirms it.
    if (isPast(clock, endsAt) && context.state.isOverdue !== true) context.show({ isOverdue: true });
    return false;
  });
  await context.save({ outcome: 'ended' });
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
