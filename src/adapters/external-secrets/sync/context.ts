/** The dependencies for forcing a sync and following it. */

import type { Clock } from '../../../core/clock.ts';
import type { AdmissionCheck } from '../../../core/ports/admission.ts';
import type { StoreName } from '../../../core/ports/secret-sync.ts';
import type { Replication } from '../../../core/ports/vault.ts';
import type { KubernetesApi } from '../../clients/kubernetes/api.ts';
import { Changes } from '../../clients/kubernetes/changes.ts';
import { SecretIndex } from '../secret-index.ts';

export interface SyncContext {
  readonly api: KubernetesApi;
  readonly index: SecretIndex;
  readonly changes: Changes;
  readonly admission: AdmissionCheck<'ExternalSecret' | StoreName['kind']>;
  readonly clock: Clock;
  readonly replication?: Replication | undefined;
  /** How long External Secrets may retry before a failure is reported, unless Vault has had an outage. */
  readonly failureGraceMs: number;
  /** How often the API server is polled while the watch is silent. */
  readonly fallbackPollMs: number;
}
