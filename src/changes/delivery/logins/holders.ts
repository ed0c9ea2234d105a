/** Turns the answers of a login check into a holder, from which the verdict follows. */

import type { Reason } from '../../../core/reasons/reason.ts';
import type { Holder } from '../../verdict/inventory.ts';
import type { LoginCheckProgress, WithLoginChecks } from './state.ts';

type Finding = Pick<Holder, 'state'> & { readonly reason: Reason };

export function loginHolder(check: LoginCheckProgress): Holder & Finding {
  return { type: 'login', name: `the login at ${check.server}`, ...findingOf(check) };
}

function findingOf(check: LoginCheckProgress): Finding {
  const { server, app, key, answer, error } = check;
  if (error !== undefined) return unverifiable({ code: 'login-check-failed', server, app, key, error });
  if (answer === undefined && check.maxRefusals === 0)
    return unverifiable({ code: 'login-unknown', server, app, key, doubt: 'near-lockout' });
  if (answer === undefined) return unverifiable({ code: 'login-not-tested', server, app, key });
  if (answer === 'accepted') return findingIfAccepted(check);
  if (answer === 'refused') return findingIfRefused(check);
  const reason: Reason = { code: 'login-unknown', server, app, key, doubt: answer };
  return isWaived(check) ? { state: 'unaffected', reason } : unverifiable(reason);
}

/** Whether the server of an optional test is down. A proxy in front of it then gives an unexpected answer. */
export function isWaived({ isOptional, answer }: LoginCheckProgress): boolean {
  return isOptional === true && (answer === 'unreachable' || answer === 'unexpected');
}

function findingIfAccepted({ server, app, key, old, isExternal }: LoginCheckProgress): Finding {
  if (old !== undefined && old !== 'accepted' && old !== 'refused')
    return unverifiable({ code: 'old-login-unknown', server, app, key, doubt: old });
  // A vendor's old token may only be revoked once the new one is verified, so it can't stand in the way of that.
  const state = old === 'accepted' && isExternal !== true ? 'stale' : 'verified';
  return { state, reason: { code: 'login-accepted', server, app, key, old: old ?? 'untested' } };
}

function findingIfRefused(check: LoginCheckProgress): Finding {
  const { server, app, key, before, old, mayBeLoading } = check;
  if (before !== undefined && before !== 'accepted' && old !== 'accepted')
    return unverifiable({ code: 'login-never-accepted', server, app, key });
  if (mayBeLoading) return unverifiable({ code: 'login-may-not-be-loaded', server, app, key });
  if (mayBeLocked(check)) return unverifiable({ code: 'login-unknown', server, app, key, doubt: 'locked' });
  const known = old === 'accepted' || old === 'refused' ? old : 'untested';
  return { state: 'failing', reason: { code: 'login-refused', server, app, key, old: known } };
}

function mayBeLocked({ mayLock, answer, old }: LoginCheckProgress): boolean {
  return mayLock === true && answer === 'refused' && old !== 'accepted';
}

function unverifiable(reason: Reason): Finding {
  return { state: 'unverifiable', reason };
}

/** The checks whose refusal is blamed on the new value. */
export function refusedLogins({ loginChecks = [] }: WithLoginChecks): readonly LoginCheckProgress[] {
  return loginChecks.filter((each) => findingOf(each).state === 'failing');
}

/** The refusals that an undo would cure, because the server accepts the previous value, or did just before the change. */
export function refusalsThatJustifyUndo(state: WithLoginChecks): readonly LoginCheckProgress[] {
  return refusedLogins(state).filter(
    ({ before, old, control, version }) =>
      before === 'accepted' || (old === 'accepted' && control === version - 1),
  );
}

/** The vendors that still accept a replaced token. They keep a message from being green, but not a version from being verified. */
export function unrevokedLogins({ loginChecks = [] }: WithLoginChecks): readonly Holder[] {
  return loginChecks
    .filter(({ isExternal, answer, old }) => isExternal && answer === 'accepted' && old === 'accepted')
    .map((each) => ({ ...loginHolder(each), state: 'stale' }));
}

/** Whether the value was refused before its sync, and so wasn't delivered. */
export function isHeldBackByLogin(state: WithLoginChecks): boolean {
  return refusedLogins(state).some(({ testsFirst }) => testsFirst);
}

/** Whether a value that a person entered was refused before any workload restarted with it. */
export function isRefusedEntry(state: WithLoginChecks): boolean {
  return refusedLogins(state).some(({ testsFirst, isEntered }) => testsFirst ?? isEntered);
}

export function nameServer({ app, server }: LoginCheckProgress): string {
  return app ?? server;
}
