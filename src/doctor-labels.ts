/** Makes the findings of one cluster say which cluster they, and their suggested commands, are about. */

import type { Inline } from './core/card.ts';
import type { ClusterName } from './core/names.ts';
import type { Finding } from './ports/doctor.ts';

/** Returns the finding unchanged if there is only one cluster, which has no name. */
export function findingInCluster(finding: Finding, cluster: ClusterName | undefined): Finding {
  if (cluster === undefined) return finding;
  const { fix } = finding;
  return {
    ...finding,
    cluster,
    fix: typeof fix === 'object' ? fix.map((part) => inlineInCluster(part, cluster)) : fix,
  };
}

/** Threat: a pasted command changes whichever cluster the user's current context selects. */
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
