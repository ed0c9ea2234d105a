/** Keeps a missed poll or a short silence from marking a Vault node as unreachable. */

import type { Replica } from '../../../core/ports/vault.ts';

interface MissedPolls {
  readonly count: number;
  /** When the first of them was sent, on the monotonic clock. */
  readonly since: number;
}

/** The last answer of each node, and the unanswered polls since then. */
export interface PollHistory {
  readonly lastAnswers: Readonly<Record<string, Replica>>;
  readonly missedPolls: Readonly<Record<string, MissedPolls>>;
}

export const emptyPollHistory: PollHistory = { lastAnswers: {}, missedPolls: {} };

/** The times are on the monotonic clock. */
export interface PollTiming {
  readonly sentAt: number;
  readonly endedAt: number;
  /** How long a node may be silent. */
  readonly confirmMs: number;
}

export interface DebouncedReplicas {
  readonly history: PollHistory;
  readonly replicas: readonly Replica[];
  /** The names of nodes that have never answered this process, or may only be slow. They keep their previous state. */
  readonly unconfirmed: readonly string[];
  /** The longest silence of a node that counts as unreachable, or 0. */
  readonly silentMs: number;
}

/** Two, because a single missed poll can be caused by a reset connection. */
const missedPollsUntilUnreachable = 2;

/**
 * An answer takes effect immediately, which matters most for `sealed`. A node counts as unreachable after two missed
 * polls. Until then it keeps its last state, or is `unconfirmed` if it has never answered. A silent node may only be
 * slow, so it stays `unconfirmed` for `confirmMs`.
 */
export function debounceReplicas(
  before: PollHistory,
  replicas: readonly Replica[],
  { sentAt, endedAt, confirmMs }: PollTiming,
): DebouncedReplicas {
  const history = addPoll(before, replicas, sentAt);
  const patienceMs = isMajorityDown(replicas) ? 0 : confirmMs;
  const debounced: Replica[] = [];
  const unconfirmed: string[] = [];
  let silentMs = 0;
  for (const replica of replicas) {
    const { name, isSilent } = replica;
    const missed = history.missedPolls[name];
    let current = history.lastAnswers[name];
    if (missed !== undefined && missed.count >= missedPollsUntilUnreachable) {
      const missedMs = endedAt - missed.since;
      current = isSilent && missedMs < patienceMs ? undefined : replica;
      if (current?.isSilent) silentMs = Math.max(silentMs, missedMs);
    }
    if (current === undefined) unconfirmed.push(name);
    else debounced.push(current);
  }
  return { history, replicas: debounced, unconfirmed, silentMs };
}

function addPoll(before: PollHistory, replicas: readonly Replica[], sentAt: number): PollHistory {
  const lastAnswers = { ...before.lastAnswers };
  const missedPolls: Record<string, MissedPolls> = {};
  for (const replica of replicas) {
    const { count = 0, since = sentAt } = before.missedPolls[replica.name] ?? {};
    if (replica.state === 'unreachable') missedPolls[replica.name] = { count: count + 1, since };
    else lastAnswers[replica.name] = replica;
  }
  return { lastAnswers, missedPolls };
}

/** Vault then has no quorum, so a silent leader's last state would hide an outage. */
function isMajorityDown(replicas: readonly Replica[]): boolean {
  const down = replicas.filter(
    ({ state, isSilent }) => state !== 'active' && state !== 'standby' && !isSilent,
  );
  return down.length > replicas.length / 2;
}
