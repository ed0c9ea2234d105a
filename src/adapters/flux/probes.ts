/** Harmless changes with which the admission policy is tested on Flux objects. */

import type { Call } from '../../core/async/call.ts';
import type { KubernetesApi } from '../clients/kubernetes/api.ts';
import { listProbes, type Probe } from '../clients/kubernetes/probes.ts';

/** The changes that the probes try in a dry run. Even if one were applied, Flux would only wait a little longer. */
const harmlessChanges = {
  Kustomization: { spec: { retryInterval: '1h0m1s' } },
  GitRepository: { spec: { timeout: '1m1s' } },
} as const;

export function fluxProbes(
  api: KubernetesApi,
  kind: keyof typeof harmlessChanges,
  call: Call,
): Promise<readonly Probe[]> {
  return listProbes(api, { kind }, harmlessChanges[kind], call);
}
