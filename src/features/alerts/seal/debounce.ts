/** Keeps a single missed poll from marking a Vault node as unreachable. */

import type { Replica } from '../../../core/ports/vault.ts';

/** The last answer of each node, and the number of unanswered polls since then. */
export interface PollHistory {
  readonly lastAnswers: Readonly<Record<string, Replica>>;
  readonly missedPolls: Readonly<Record<string, number>>;
}

export const emptyPollHistory: PollHistory = { lastAnswers: {}, missedPolls: {} };

export interface DebouncedReplicas {
  readonly history: PollHistory;
  readonly replicas: readonly Replica[];
  /** The names of nodes that have never answered this process. They keep their previous state. */
  readonly unconfirmed: readonly string[];
}

/** Two, because a single missed poll can be caused by a reset connection. */
const missedPollsUntilUnreachable = 2;

/**
 * An answer takes effect immediately, which matters most for `sealed`. A node counts as unreachable after two missed
 * polls. Until then it keeps its last state, or is `unconfirmed` if it has never answered.
 */
export function debounceReplicas(before: PollHistory, replicas: readonly Replica[]): DebouncedReplicas {
  const lastAnswers: Record<string, Replica> = {};
  const missedPolls: Record<string, number> = {};
  const debounced: Replica[] = [];
  const unconfirmed: string[] = [];
  for (const replica of replicas) {
    const { name } = replica;
    const isMissed = replica.state === 'unreachable';
    const last = isMissed ? before.lastAnswers[name] : replica;
    missedPolls[name] = isMissed ? (before.missedPolls[name] ?? 0) + 1 : 0;
    if (last !== undefined) lastAnswers[name] = last;
    const current = missedPolls[name] >= missedPollsUntilUnreachable ? replica : last;
    if (current === undefined) unconfirmed.push(name);
    else debounced.push(current);
  }
  return { history: { lastAnswers, missedPolls }, replicas: debounced, unconfirmed };
}
