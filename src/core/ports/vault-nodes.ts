/** The advice for a single Vault node that needs repair, which the alerts, the commands and the doctor share. */

import type { Inline } from '../cards/card.ts';
import { type ShellCommand, shell } from '../cards/shell-command.ts';
import { podTarget } from './vault.ts';

export const migrationAdvice =
  'A seal migration is pending, and a restart won’t finish it. It needs the old seal’s keys: the unseal keys, or the recovery keys if the old seal was auto-unseal. See docs/runbooks/sealed-vault.md#seal-migration.';

export const cutOffAdvice =
  'Check that the nodes can reach each other on the cluster port (8201 by default). If they can, restart only the node that is cut off. See docs/runbooks/lost-node.md.';

/** Threat: someone initialises the empty node, which then is a second, empty Vault behind the same Services. */
export const cannotJoinAdvice =
  'Don’t initialise an empty node, because the other nodes may still have the data. It can join them once they have a leader. See docs/runbooks/lost-quorum.md.';

/** The value of the Vault and OpenBao charts that takes sealed and dead pods out of their Services. */
export const readyPodsOnly = 'server.service.publishNotReadyAddresses: false';

export const serviceAdvice: readonly Inline[] = [
  'Set ',
  { code: readyPodsOnly },
  ' in the Vault chart’s values. Otherwise, syncs can fail or stall while one node is down. Using the active Service isn’t enough, because it keeps a dead leader.',
];

export const deadNodeAdvice: readonly Inline[] = [
  'If the pod’s Kubernetes node is down, syncs and rotations can stall, because Vault’s Services keep routing to the pod unless the Vault chart’s values have ',
  { code: readyPodsOnly },
  '. See docs/runbooks/lost-node.md.',
];

export function removedAdvice(name: string): string {
  return `${name} was removed from the Raft cluster, so it can’t be unsealed. Once the other nodes have a leader, give it an empty volume and join it again. See docs/runbooks/lost-node.md#the-node-was-removed-from-raft.`;
}

export function joinAdvice(name: string, address: string, leaderAddress: string): readonly Inline[] {
  const pod = podTarget(address);
  return [
    `${name} has empty storage. Don’t initialise it. Join it to the other nodes, then unseal it if it stays sealed: `,
    pod === undefined
      ? shell`bao operator raft join -address=${address} ${leaderAddress}`
      : shell`kubectl exec -n ${pod.namespace} -it ${pod.name} -- bao operator raft join ${leaderAddress}`,
  ];
}

export function initCommand(address: string): ShellCommand {
  const pod = podTarget(address);
  return pod === undefined
    ? shell`bao operator init -address=${address}`
    : shell`kubectl exec -n ${pod.namespace} -it ${pod.name} -- bao operator init`;
}
