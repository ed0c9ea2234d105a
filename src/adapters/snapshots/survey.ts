/** Recognizes an existing snapshot CronJob for `init`. */

import { z } from 'zod';
import { Namespace, ResourceName } from '../../core/names/names.ts';

const SnapshotJob = z.object({
  metadata: z.object({
    namespace: Namespace,
    name: ResourceName.refine((name) => name === 'vault-snapshots'),
  }),
});

export function readSnapshotJob(object: unknown) {
  return SnapshotJob.safeParse(object).data?.metadata;
}
