/** Judges what follows if a person takes the bot's advice to revoke a token, which nobody can take back. */

import { plainText } from '../../../../src/core/cards/card.ts';
import type { Report } from '../../../../src/interfaces/terminal/result.ts';
import type { Violation } from './judge.ts';
import type { Played } from './play.ts';
import { works } from './servers.ts';
import { allPods, nameOf, newestData } from './state.ts';
import type { Key } from './worlds.ts';

type Item = NonNullable<Report['result']['todo']>[number];

/** Whether the item asks for a revocation, without a leak and without a reservation. */
export function isCalledSafe({ kind, next, untested }: Item): boolean {
  return kind === 'revocation' && next === 'revoke' && !untested;
}

/** A result has the same button either way, so only its words show this. */
const goAhead = /\b(?:can(?: now| safely)?|safe to) revoke\b/i;

/** The values that the person is told to revoke although they haven't leaked, at once or after a look at the new one. */
function findAdvice({ todo, report, before, after }: Played, { name }: Key) {
  const listed = (todo?.result.todo ?? [])
    .filter(({ kind, key, next }) => kind === 'revocation' && key === name && next === 'revoke')
    .map((item) => ({ value: after.history[item.version! - 1]![name]!, isSafe: isCalledSafe(item) }));
  const isSaid = report?.lines?.map(plainText).some((line) => goAhead.test(line) && line.includes(name));
  return [...listed, ...(isSaid ? [{ value: newestData(before)[name]!, isSafe: true }] : [])];
}

/** Rule 2. It judges the advice when it is given, which saves the move that takes it. */
export function adviceIsSafe(played: Played, key: Key): Violation[] {
  const { after } = played;
  const { hidden, seenWorking, seenRefused } = after.memory;
  const newest = newestData(after)[key.name]!;
  const wasSeenToWork =
    key.check !== undefined && seenWorking.includes(newest) && !seenRefused.includes(newest);
  return findAdvice(played, key).flatMap(({ value, isSafe }): Violation[] => {
    // For an access key, the person enters the secret of the current ID again if it works.
    const isEnteredAgain = hidden.includes(value) || (key.idKey !== undefined && value === newest);
    if (!works(after, key, value) || isEnteredAgain) return [];
    const found = (kind: string): Violation[] => [{ rule: 2, kind, about: nameOf(after, key.name, value) }];
    // To see a paused app work with the new token, the person has to restart it.
    const pods = played.world.notRestarted === 'paused' && !isSafe ? [] : allPods(after);
    if (value === newest || pods.some(({ data }) => data[key.name] === value))
      return found('the person is told to revoke a token that the app uses');
    return isSafe && !works(after, key, newest) && !wasSeenToWork
      ? found('a token is called safe to revoke, but its replacement doesn’t work')
      : [];
  });
}

/** Rule 1. A leaked token is revoked first, so the app is down until it has a new one. */
export function revokedValueIsListed({ after, todo }: Played, key: Key): Violation[] {
  const { revokedAsTold, hidden } = after.memory;
  const isListed = todo?.result.todo?.some(
    ({ kind, key: name = key.name }) => name === key.name && kind !== 'overdue',
  );
  if (key.server !== 'vendor' || isListed) return [];
  return [
    ...new Set([newestData(after), ...allPods(after).map(({ data }) => data)].map((data) => data[key.name]!)),
  ]
    .filter((value) => revokedAsTold.includes(value) && !hidden.includes(value))
    .map((value) => ({
      rule: 1,
      kind: 'the app has a token that was revoked as told, and nothing is listed',
      about: nameOf(after, key.name, value),
    }));
}
