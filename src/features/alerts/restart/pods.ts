/** Tells a restart of a Vault pod from its replacement, as in an upgrade or a drain. */

import type { Call } from '../../../core/async/call.ts';
import { readToDecide } from '../../../core/async/decision.ts';
import { fallBackTo } from '../../../core/async/interruption.ts';
import { qualifiedNamespace } from '../../../core/names/locate.ts';
import { type ClusterName, Namespace } from '../../../core/names/names.ts';
import type { Pod } from '../../../core/ports/pods.ts';
import { podTarget } from '../../../core/ports/vault.ts';
import type { Workloads } from '../../../core/ports/workloads.ts';
import type { Restart } from '../../../workflows/health/restarts.ts';
import { maxShortMs } from './observe.ts';

export interface PodSource {
  readonly workloads: Pick<Workloads, 'pods'>;
  /** The cluster of any in-cluster Vault URL, if several are configured. */
  readonly home?: ClusterName | undefined;
}

/** Returns false only if the bot sees the node's pods, and none of them can have restarted at that time. */
export async function mayBeSamePod(
  { workloads, home }: PodSource,
  { at, address }: Pick<Restart, 'at'> & { readonly address: string | undefined },
  call: Call,
): Promise<boolean> {
  const target = podTarget(address ?? '');
  const namespace = Namespace.safeParse(target?.namespace).data;
  if (target === undefined || namespace === undefined) return true;
  const all = await readToDecide(call, 'listing the Vault pods', async (limited) =>
    workloads.pods({ namespace: qualifiedNamespace({ cluster: home, namespace }) }, limited),
  ).catch(fallBackTo([], call));
  const pods = all.filter((pod) => isAt(target.name, pod));
  return pods.length === 0 || pods.some((pod) => mayHaveRestarted(pod, at));
}

/** The Services of the Vault and OpenBao charts are named after their StatefulSet. */
function isAt(target: string, { name, owner }: Pod): boolean {
  return name === target || (owner?.kind === 'StatefulSet' && `${target}-`.startsWith(`svc/${owner.name}-`));
}

/** A replacement can be created just before a poll finds the node down, and its sidecar may crash while it starts. */
function mayHaveRestarted({ createdAt, containers }: Pod, at: string): boolean {
  return createdAt < Date.parse(at) - maxShortMs && containers.some(({ restartCount }) => restartCount > 0);
}
