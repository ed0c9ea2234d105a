/** The state of the operation that takes a merged change to an encrypted file to its workloads. */

import { z } from 'zod';
import { deliveryFields } from '../../../changes/delivery/state.ts';
import {
  type CommitId,
  formatObjectName,
  QualifiedNamespace,
  ResourceName,
} from '../../../core/names/names.ts';
import { workloadKinds } from '../../../core/ports/workloads.ts';
import { ChangedSecret, EncryptedChange, HandoverCause } from '../../../workflows/proposals/encrypted.ts';
import { ApplyState, type ProposalRecord } from '../../../workflows/proposals/proposal.ts';

/** What the merged file shows. */
const MergedFile = z.strictObject({
  /** Why nothing is delivered. */
  ending: z.enum(['unchanged', 'damaged', 'age-key']).optional(),
  /** The requested keys whose ciphertext is the same as before, or is gone. */
  unchanged: z.array(z.string()),
  /** Set if the earlier file is unknown, so that nothing shows whether a value changed. */
  isUncompared: z.boolean().optional(),
  /** Set if a leaked age key may open it. */
  isExposed: z.boolean().optional(),
  /** The name under which the file had an open leak at the merge. */
  openLeak: z.string().optional(),
  /** Set if an age key that has opened it had an open leak at the merge. */
  hasOpenKeyLeak: z.boolean().optional(),
  /** Set if an undo was merged although a leak was reported meanwhile. */
  restoresLeak: z.boolean().optional(),
  secrets: z.array(ChangedSecret).readonly(),
  /** Whether `kubectl` can apply it, as it is or with a namespace. */
  shape: z.enum(['secret', 'without-namespace', 'other']),
  manual: HandoverCause.optional(),
  /** Names the unit or the setting behind `manual`. */
  source: z.string().optional(),
  /** Set if the applied revision has got a setting since the merge that may keep or override the value. */
  lateOverride: z.strictObject({ source: z.string().optional() }).optional(),
  /** What uses its Secrets, for the steps that are left to a person. */
  users: z.array(
    z.strictObject({ kind: z.enum(workloadKinds), namespace: QualifiedNamespace, name: ResourceName }),
  ),
});

export type MergedFile = z.infer<typeof MergedFile>;

export const ReplaceState = z.strictObject({
  ...ApplyState.shape,
  ...deliveryFields,
  target: z.string(),
  encrypted: EncryptedChange.optional(),
  merged: MergedFile.optional(),
  /** Set once a workload has failed: whether the earlier file can be restored, or else why not. */
  undo: z.enum(['offered', 'leaked', 'unknown']).optional(),
});

export type ReplaceState = z.infer<typeof ReplaceState>;

export const replaceType = { kind: 'replace-file', state: ReplaceState };

type Limits = Partial<Pick<ReplaceState, 'settleMs' | 'rolloutMs' | 'watchMs'>> &
  Pick<ReplaceState, 'applyMs' | 'syncMs'>;

export function stateAfterEdit(
  { progress, object, encrypted }: ProposalRecord,
  commit: CommitId,
  limits: Limits,
): ReplaceState {
  const { applyMs, syncMs, settleMs = 0, rolloutMs = applyMs, watchMs } = limits;
  return {
    progress,
    object,
    encrypted,
    commit,
    target: formatObjectName(object),
    sources: [],
    readers: [],
    consumers: [],
    databaseUsers: [],
    applyMs,
    syncMs,
    settleMs,
    rolloutMs,
    watchMs,
  };
}
