/**
 * Lists each part of a merged change (in Vault, in Git and in each cluster), and whether the bot has verified it.
 * This list decides whether the final card reports a success.
 */

import type { Holder, HolderState, Inventory } from '../../../changes/verdict/inventory.ts';
import type { ApplyState, StepProgress } from '../../../workflows/proposals/proposal.ts';
import { lacksApproval } from '../../../workflows/proposals/unapproved-merges.ts';

const holderStates: Readonly<Record<StepProgress['state'], HolderState>> = {
  done: 'verified',
  waiting: 'pending',
  working: 'pending',
  failed: 'unverifiable',
  skipped: 'unverifiable',
  unverifiable: 'unverifiable',
};

export function applyInventory({ progress, missing = [] }: ApplyState): Inventory {
  const { target, where = 'Vault', file, written, deleted, applied, live, otherClusters = [] } = progress;
  const parts = [
    [where, written],
    [where, deleted],
    [`the approval of ${file}`, lacksApproval(progress) ? progress.approval : undefined],
    [file, applied],
    [target, live ?? { state: 'waiting', text: '' }],
    ...otherClusters.map((step) => [`${file} in another cluster`, step] as const),
  ] as const;
  return [
    ...parts.flatMap(
      ([name, step]): Inventory =>
        step === undefined
          ? []
          : [{ type: 'other', name, state: holderStates[step.state], reason: step.reason }],
    ),
    ...missing.map((key): Holder => ({ type: 'other', name: `${key} in ${where}`, state: 'pending' })),
  ];
}
