/** Asks the integration that owns a kind for the probes that test the admission policy on it. */

import type { Call } from '../../core/async/call.ts';
import type { ProtectedKind } from '../admission/policy-check.ts';
import { harmlessArgoChanges } from '../argo-cd/probes.ts';
import { harmlessCertificateChange } from '../cert-manager/probes.ts';
import type { KubernetesApi } from '../clients/kubernetes/api.ts';
import { listProbes, type Probe } from '../clients/kubernetes/probes.ts';
import { externalSecretsProbes } from '../external-secrets/probes.ts';
import { harmlessFluxChanges } from '../flux/probes.ts';
import { workloadProbes } from '../workloads/probes.ts';
import { ClusterCache } from './cache.ts';

export async function findProbes(
  api: KubernetesApi,
  cache: ClusterCache,
  kind: ProtectedKind,
  call: Call,
): Promise<readonly Probe[]> {
  switch (kind) {
    case 'ExternalSecret':
    case 'SecretStore':
    case 'ClusterSecretStore':
      return cache.indexes.flatMap((index) => externalSecretsProbes(index, kind));
    case 'Kustomization':
    case 'GitRepository':
      return listProbes(api, { kind }, harmlessFluxChanges[kind], call);
    case 'Application':
    case 'ApplicationSet':
      return listProbes(api, { kind }, harmlessArgoChanges[kind], call);
    case 'Certificate':
      return listProbes(api, { kind, subresource: 'status' }, harmlessCertificateChange, call);
    default:
      return workloadProbes(cache.workloads, kind);
  }
}
