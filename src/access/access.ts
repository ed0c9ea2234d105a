/**
 * The operation that tracks a person's temporary access to dynamic Vault credentials.
 *
 * A teammate approves the access in Vault, and Vault revokes it. The bot only shows the commands to run, polls Vault,
 * and reports to the channel. A stolen bot token can do no more than that, and no access stays open if the bot dies.
 */

import type { Clock } from '../core/call.ts';
import { retryWhileUnavailable } from '../core/call.ts';
import { isTransient } from '../core/errors.ts';
import { poll, waitUntil } from '../core/poll.ts';
import type { StepContext } from '../engine/operation.ts';
import { defineOperation } from '../engine/operation.ts';
import { accessCard, approvedCard, endWords } from './cards.ts';
import { AccessState, formatRole, maxOtherLogins } from './state.ts';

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
