/** Labels doctor findings with their cluster, and makes the commands that they suggest target that cluster. */

import type { Inline } from './core/card.ts';
import type { ClusterName } from './core/names.ts';
import type { Finding } from './ports/doctor.ts';

/**
 * Adds the cluster to a finding and to the commands in its fix. `cluster` is undefined if only one cluster is
 * configured, and the finding is then returned unchanged.
 */
export function findingInCluster(finding: Finding, cluster: ClusterName | undefined): Finding {
  if (cluster === undefined) return finding;
  const { fix } = finding;
  return {
    ...finding,
    cluster,
    fix: typeof fix === 'object' ? fix.map((part) => inlineInCluster(part, cluster)) : fix,
  };
}

/**
 * Adds the cluster to a suggested command: as the kubeconfig context for kubectl, flux and helm, or as a prefix of
 * the secret's name for `/secret`.
 * Threat: without a context, a pasted command changes whichever cluster the user's current context selects.
 */
function inlineInCluster(part: Inline, cluster: ClusterName): Inline {
  if (typeof part === 'string') return part;
  if ('code' in part) {
    const code = part.code
      .replaceAll(/(?<=^|[|&] )(?:kubectl|flux)(?= )/g, `$& --context ${cluster}`)
      .replaceAll(/(?<=^|[|&] )helm(?= )/g, `$& --kube-context ${cluster}`);
    return { ...part, code };
  }
  if (!('command' in part)) return part;
  return { ...part, command: part.command.replace(/^\/secret [a-z-]+ (?=[a-z0-9-]+\/)/, `$&${cluster}:`) };
}
