/**
 * The dependencies for finding the objects that may have a secret value, but that the bot can neither update nor
 * verify.
 */

import type { KubernetesApi } from '../../clients/kubernetes/api.ts';
import type { CacheGap } from '../../clients/kubernetes/informer.ts';
import type { Clock } from '../../core/clock.ts';
import type { SecretIndex } from '../external-secrets/secret-index.ts';
import type { WorkloadIndex } from '../workloads/workload-index.ts';

export interface HoldersContext {
  readonly api: KubernetesApi;
  readonly clock: Clock;
  readonly workloads: WorkloadIndex;
  readonly secrets: SecretIndex;
  /** The bot's KV mount. */
  readonly mount: string;
  readonly cacheGaps: () => readonly CacheGap[];
  /** Throws cache-not-ready until both indexes are filled. */
  readonly requireCaches: () => void;
}
