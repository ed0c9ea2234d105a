/**
 * The dependencies for finding the objects that may have a secret value, but that the bot can neither update nor
 * verify.
 */

import type { Clock } from '../../core/clock.ts';
import type { QualifiedNamespace, ResourceName } from '../../core/names/names.ts';
import type { UnverifiableHolder, ValueLocations } from '../../core/ports/other-holders.ts';
import type { KubernetesApi } from '../clients/kubernetes/api.ts';
import type { CacheGap } from '../clients/kubernetes/informer.ts';
import type { SecretTriggers, WorkloadIndex } from '../workloads/workload-index.ts';

export interface HoldersContext {
  readonly api: KubernetesApi;
  readonly clock: Clock;
  readonly workloads: WorkloadIndex;
  readonly secrets: Pick<SecretTriggers, 'annotationsOf'> & {
    /** Whether the Secret has the label with which Argo CD finds repository and cluster credentials. */
    isArgoCdCredential(namespace: QualifiedNamespace, secret: ResourceName): boolean;
    targetsIn(namespace: QualifiedNamespace): readonly ResourceName[];
  };
  /** The bot's KV mount. */
  readonly mount: string;
  readonly cacheGaps: () => readonly CacheGap[];
  /** Finds the copies that External Secrets and Flux make, with their workloads. */
  readonly derivedHolders: (locations: ValueLocations) => readonly UnverifiableHolder[];
  /** Throws cache-not-ready until both indexes are filled. */
  readonly requireCaches: () => void;
}
