/** The fix that the doctor suggests for a damaged installation. */

import type { Text } from '../../core/cards/card.ts';
import { shell } from '../../core/cards/shell-command.ts';

/**
 * The command that restores any part of the chart that was changed or removed: RBAC, policies or the bot itself. It
 * applies as Helm's own field manager, because Helm 4 refuses to upgrade fields that another manager owns.
 */
export function reinstallCommand(namespace: string): Text {
  return [
    'If the chart is older than the image, upgrade the chart. Otherwise, reapply its manifests: ',
    shell`helm get manifest chatelaine -n ${namespace} | kubectl apply --server-side --force-conflicts --field-manager=helm -f -`,
  ];
}

/** How to restore the RBAC and the admission policy of a remote cluster. */
export function reinstallRemote(cluster: string): Text {
  return [
    'Reinstall the chart in that cluster, at the bot’s version. To generate the manifests, run ',
    { code: `chatelaine init cluster ${cluster}` },
  ];
}
