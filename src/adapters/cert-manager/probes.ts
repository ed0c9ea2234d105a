/** A harmless change with which the admission policy is tested on Certificates. */

import type { Call } from '../../core/async/call.ts';
import type { KubernetesApi } from '../clients/kubernetes/api.ts';
import { listProbes, type Probe } from '../clients/kubernetes/probes.ts';

/**
 * Each probe sets `status.renewalTime`. That would be harmless even if it were applied, because cert-manager would
 * overwrite the field.
 */
export function certificateProbes(api: KubernetesApi, call: Call): Promise<readonly Probe[]> {
  const body = { status: { renewalTime: '9999-12-31T23:59:59Z' } };
  return listProbes(api, { kind: 'Certificate', subresource: 'status' }, body, call);
}
