/** The doctor check that counts the ExternalSecrets that the bot doesn't manage. */

import type { KubernetesAdapter } from '../../adapters/cluster/connect.ts';
import { type DoctorCheck, findingsFor } from '../../core/ports/doctor.ts';
import type { OtherExternalSecret } from '../../core/ports/secret-sync.ts';
import { describeUnmanaged, findUnmanagedSecrets } from '../../keys/catalog/unmanaged-secrets.ts';

const findings = findingsFor('External Secrets');

/** The other reasons need no warning here: they are intended, or the checks of the stores and syncs report them. */
const fixes: Partial<Record<OtherExternalSecret['reason'], string>> = {
  'other-mount':
    'Add the mount to vault.otherMounts and to your grants, then run `chatelaine init vault`. See docs/clusters.md.',
  'kv-v1': 'Move those secrets to a KV v2 mount.',
};

/** `mounts` has one cluster's adapter for each mount that it uses. */
export function unmanagedSecretsCheck(mounts: readonly KubernetesAdapter[]): DoctorCheck {
  return {
    area: 'External Secrets',
    async inspect(call) {
      await Promise.all(mounts.map(({ objects }) => objects.waitForCaches(call)));
      // Other checks report why the caches are empty.
      if (!mounts.every(({ cluster }) => cluster.health().ready)) return [];
      return [...Map.groupBy(findUnmanagedSecrets(mounts), ({ reason }) => reason)].map(([reason, group]) => {
        const [sentence = ''] = describeUnmanaged(group);
        const [what, evidence, fix] = [sentence.slice(0, -1), 'based on their stores', fixes[reason]];
        return fix === undefined ? findings.ok(what, evidence) : findings.warning(what, evidence, fix);
      });
    },
  };
}
