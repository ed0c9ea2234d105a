/** Adds to a plan the offer to record that an encryption key has never changed. */

import { type NeverChanged, offerNeverChanged } from '../../../changes/checks/never-changed.ts';
import type { PlanStep } from '../../../core/plan.ts';
import type { CommandContext } from '../command.ts';
import type { ChangeInView, ReadVersion } from './versions.ts';

/** Only for a plan that writes one path, so that the button can't be about another. */
export async function offerForPlan(
  changes: readonly ChangeInView[],
  steps: readonly PlanStep[],
): Promise<NeverChanged | undefined> {
  const written = steps.find(({ reason }) => reason === 'drops-encryption-key')?.version;
  if (written === undefined) return undefined;
  const [only, another] = changes.flatMap(({ change, context }) =>
    change.writes.map((write) => ({ write, context })),
  );
  if (only === undefined || another !== undefined) return undefined;
  const offer = await offerNeverChanged(only.context, only.write.path, 1);
  // The plan's ID only covers the version that the write follows.
  return offer?.version === written - 1 ? offer : undefined;
}

/** A plan without a write names no version, but its ID has to cover the one that the statement is about. */
export function versionOf({ vault, view }: CommandContext, { path, version }: NeverChanged): ReadVersion {
  return { name: `${vault.mount}/${path}`, vault: view.vault, version, isHidden: false };
}
