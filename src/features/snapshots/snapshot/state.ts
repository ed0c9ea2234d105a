/** The journal state of a requested Vault snapshot. */

import { z } from 'zod';

export const TakeSnapshotState = z.strictObject({
  /** The namespace and name, such as `vault/vault-snapshots`. */
  cronJob: z.string().max(320),
  waitMs: z.number(),
  /** The name of the main Vault. Only set if several Vaults are configured. */
  vault: z.string().max(63).optional(),
  job: z.strictObject({ job: z.string(), uid: z.string() }).optional(),
  outcome: z
    .discriminatedUnion('state', [
      z.strictObject({ state: z.literal('good'), endedAt: z.string() }),
      z.strictObject({ state: z.literal('failed'), why: z.string() }),
      z.strictObject({ state: z.literal('late') }),
      z.strictObject({ state: z.literal('gone') }),
    ])
    .optional(),
});

export type TakeSnapshotState = z.infer<typeof TakeSnapshotState>;
