/** Recognises the interruptions that Vault ends on its own: a change of leader, and a restart that needs nobody. */

import {
  isWorking,
  needsUnsealKeys,
  type ObservedReplica,
  type SealState,
} from '../../../workflows/health/seal-state.ts';

/** With Raft's default timings, an election can take 15 seconds. */
const maxLeaderlessMs = 30_000;

/** How long a pod may take to be scheduled, get its volume and start. A failed auto-unseal must be announced within two minutes. */
const maxRestartMs = 90_000;

/** A node with auto-unseal reports that it is sealed while it starts or stops. */
const maxSealedMs = 15_000;

/** Whether what is wrong so far needs no incident. A node that waits for unseal keys needs one, unless it is `excused`. */
export function isRoutine(
  { replicas, leaderlessSince, fault }: SealState,
  at: number,
  excused: readonly string[],
): boolean {
  const isWithin = (since: string | undefined, ms: number): boolean =>
    since === undefined || at - Date.parse(since) < ms;
  const down = replicas.filter((node) => !isWorking(node));
  const isServingOrElecting = leaderlessSince === undefined || down.length < replicas.length / 2;
  const isRestarting = (node: ObservedReplica): boolean => {
    if (node.unsealKey === undefined) return excused.includes(node.name);
    if (!isWithin(node.downSince, maxRestartMs)) return false;
    if (node.state === 'unreachable') return node.certificate === undefined;
    return node.state === 'sealed' && isServingOrElecting && isWithin(node.since, maxSealedMs);
  };
  return fault === undefined && isWithin(leaderlessSince, maxLeaderlessMs) && down.every(isRestarting);
}

/** Whether the node is down in a way that a restart and an unsealer can end. */
export function mayAwaitUnsealer(node: ObservedReplica): boolean {
  const isAway = node.state === 'unreachable' && (node.unsealKey ?? node.certificate) === undefined;
  return isAway || (needsUnsealKeys(node) && node.isMigrating !== true);
}
