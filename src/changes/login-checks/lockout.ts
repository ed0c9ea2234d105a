/** Keeps the bot's own logins from locking an account, and a lock from being taken for a wrong value. */

import type { LoginCheck } from '../../core/ports/login-checks.ts';
import { lockoutOf } from '../../core/presets/presets.ts';
import type { LoginTest } from '../../keys/metadata/login-tests.ts';
import type { KeyState } from '../../keys/state/assess.ts';
import { LoginCheckProgress } from '../delivery/logins/state.ts';

/** The most refused logins that one delivery causes for a key. */
export const maxRefusals = 2;

/** Limits a planned test, so that its refused logins and those of recent tests stay below the server's lockout. */
export function withinLockout(
  check: LoginCheck,
  key: KeyState,
  now: number,
  planned: LoginCheckProgress,
): LoginCheckProgress {
  const lockout = lockoutOf(check.type);
  if (lockout === undefined) return planned;
  const earlierRefusals = recentRefusals(check, key, now);
  const room = Math.max(0, (lockout.attempts ?? Number.POSITIVE_INFINITY) - 1 - earlierRefusals);
  const limited = { ...planned, mayLock: true, earlierRefusals } as const;
  if (room >= maxRefusals) return limited;
  const { control = 'made-up', nextControls = [] } = planned;
  const later = { control: undefined, nextControls: [control, ...nextControls], testsBefore: undefined };
  return { ...limited, ...later, maxRefusals: room, state: room === 0 ? 'skipped' : 'waiting' };
}

export function recentRefusals({ type }: LoginCheck, { refusals }: KeyState, now: number): number {
  const durationMs = lockoutOf(type)?.durationMs ?? 0;
  return refusals !== undefined && now - Date.parse(refusals.at) < durationMs ? refusals.count : 0;
}

/** The refused logins that count towards a lockout after a test. */
export function refusalsAfter(
  { type }: LoginCheck,
  { answer, old, refusals = 0, earlierRefusals = 0 }: LoginCheckProgress,
): number {
  const isReset = lockoutOf(type)?.resetsOnSuccess && (answer === 'accepted' || old === 'accepted');
  return isReset ? Math.min(1, refusals) : earlierRefusals + refusals;
}

/** Whether the lock that the last test may have met has ended, so that the next test decides. */
export function hasOutlastedLock({ type }: LoginCheck, test: LoginTest | undefined, now: number): boolean {
  return test?.answer === 'locked' && now - Date.parse(test.at) >= (lockoutOf(type)?.durationMs ?? 0);
}
