/** Harmless changes with which the admission policy is tested on External Secrets objects. */

import type { StoreName } from '../../core/ports/secret-sync.ts';
import { maxProbes, type Probe } from '../clients/kubernetes/probes.ts';
import { SecretIndex } from './secret-index.ts';
import { storeResource } from './stores/stores.ts';

/** Each probe changes only a refresh interval. */
export function externalSecretsProbes(
  index: SecretIndex,
  kind: 'ExternalSecret' | StoreName['kind'],
): readonly Probe[] {
  if (kind === 'ExternalSecret') {
    return index.sample(maxProbes).map(({ name, refreshInterval }) => ({
      where: { kind, namespace: name.namespace, name: name.name },
      body: { spec: { refreshInterval: refreshInterval === '1h0m1s' ? '1h0m2s' : '1h0m1s' } },
    }));
  }
  return index
    .stores('any-mount')
    .filter((store) => store.kind === kind)
    .slice(0, maxProbes)
    .map((store) => ({ where: storeResource(store), body: { spec: { refreshInterval: 3_607 } } }));
}
