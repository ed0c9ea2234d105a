/** Harmless changes with which the admission policy is tested on Argo CD objects. */

import type { Call } from '../../core/async/call.ts';
import type { KubernetesApi } from '../clients/kubernetes/api.ts';
import { listProbes, type Probe } from '../clients/kubernetes/probes.ts';
import type { ArgoKind } from './refresh.ts';

/** Argo CD only displays `info`, so these changes would do no harm even outside a dry run. */
const info = [{ name: 'chatelaine', value: 'admission policy test' }];

const harmlessChanges = {
  Application: { spec: { info } },
  ApplicationSet: { spec: { template: { spec: { info } } } },
} as const;

export function argoProbes(api: KubernetesApi, kind: ArgoKind, call: Call): Promise<readonly Probe[]> {
  return listProbes(api, { kind }, harmlessChanges[kind], call);
}
