/** What a proposal stores about its change to an existing encrypted file. */

import { z } from 'zod';
import { ConsumerProgress } from '../../changes/delivery/state.ts';
import { CommitId, Namespace, ResourceName } from '../../core/names/names.ts';
import { leakStates } from '../bootstrap/past-leaks.ts';

export const ChangedSecret = z.strictObject({
  namespace: Namespace,
  name: ResourceName,
  keys: z.array(z.string()).readonly(),
});

export type ChangedSecret = z.infer<typeof ChangedSecret>;

/** Why the workloads are left to a person. */
export const HandoverCause = z.enum([
  'unconfirmed',
  'untraced',
  'generated',
  'skipped',
  'kept',
  'patched',
  'shared',
  'substituted',
]);

export type HandoverCause = z.infer<typeof HandoverCause>;

export const maxBaselines = 30;

export const EncryptedChange = z.strictObject({
  /** The commit that has the file as it was before. The merge updates it, because others may have changed the file. */
  base: CommitId,
  /** The pull request's last commit. Set by the merge. */
  head: CommitId.optional(),
  /** The file's age recipients at the time of the request. */
  recipients: z.array(z.string()).readonly(),
  secrets: z.array(ChangedSecret).readonly(),
  manual: HandoverCause.optional(),
  /** The workloads that Reloader or Flux updates, as they were at the last check before the merge. */
  baselines: z.array(ConsumerProgress).max(maxBaselines).optional(),
  requestedAt: z.iso.datetime().optional(),
  /** Whether a leak of the file or of a recipient was open at any time since then. Absent means unknown. */
  leak: z.enum(leakStates).optional(),
  /** The number of the pull request that this one undoes. */
  undoes: z.int().optional(),
  /** By the Git host's clock. */
  mergedAt: z.string().max(60).optional(),
});

export type EncryptedChange = z.infer<typeof EncryptedChange>;
