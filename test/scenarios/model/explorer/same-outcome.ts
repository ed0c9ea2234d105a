/** Rule 11: compares a delayed move with the same move without the delay. */

import { exitCodeOf } from '../../../../src/interfaces/terminal/result.ts';
import { mayCauseTakeover } from './delays.ts';
import type { Violation } from './judge.ts';
import type { Played } from './play.ts';

/** A takeover may lower these, as when an entered value is lost, but it must never repeat work. */
const counts: Readonly<Record<string, (played: Played) => number>> = {
  versions: ({ after }) => after.history.length,
  restarts: ({ after: { cluster } }) => cluster.generation + (cluster.second?.generation ?? 0),
};

const results: Readonly<Record<string, (played: Played) => string | number | undefined>> = {
  ...counts,
  'exit code': ({ report }) => report && exitCodeOf(report),
  colours: ({ messages }) => messages.map(({ state }) => state).join(),
  'to-do list': ({ todo }) => todo?.result.todo?.map(({ kind, key }) => `${kind} ${key}`).join(),
};

export function findChangedOutcome(delayed: Played, plain: Played): Violation[] {
  const violation = (kind: string, about = kind): Violation => ({ rule: 11, kind, about });
  if (!delayed.wasTakenOver)
    return Object.entries(results)
      .filter(([, read]) => read(delayed) !== read(plain))
      .map(([name, read]) => violation(`a delay changes the ${name}`, `${read(plain)} → ${read(delayed)}`));
  const { delay } = delayed.move;
  if (typeof delay === 'object' && !mayCauseTakeover(delay))
    return [violation('a pod doesn’t keep its work')];
  return Object.entries(counts)
    .filter(([, count]) => count(delayed) > count(plain))
    .map(([name]) => violation(`a takeover causes more ${name}`));
}
