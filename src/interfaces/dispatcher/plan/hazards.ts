/** Decides which of a request's notes make Slack ask before the command runs. Elsewhere, they are only warnings. */

import type { PlanAction, PlanStep } from '../../../core/plan.ts';
import type { StoredNote } from '../../../core/request-notes.ts';
import { lossId, readKnownLosses } from '../../../features/incidents/data/open-losses.ts';
import type { Command, CommandContext } from '../command.ts';

/** The code of such a note. */
export type Hazard = 'data-lost' | 'restarts-last-copies' | 'removed-key' | 'undeliverable';

/** An undo has none of these steps. */
const newValues: readonly PlanAction[] = ['write', 'rotate-role', 'create-user'];

const overwrites: readonly PlanAction[] = [...newValues, 'restore', 'sync'];

export function findHazard(
  command: string,
  steps: readonly PlanStep[],
  notes: readonly StoredNote[],
): Hazard | undefined {
  const has = (hazard: Hazard): boolean => notes.some(({ code }) => code === hazard);
  if (has('data-lost') && steps.some(({ action }) => overwrites.includes(action))) return 'data-lost';
  if (has('restarts-last-copies')) return 'restarts-last-copies';
  if (has('removed-key')) return 'removed-key';
  const canWait = command !== 'secret leaked' && steps.some(({ action }) => newValues.includes(action));
  return canWait && has('undeliverable') ? 'undeliverable' : undefined;
}

export function mayForceSync({ permission }: Command): boolean {
  return ['rotate', 'set', 'sync', 'propose'].some((each) => each === permission);
}

/** Warns a command that can force a sync, while its Vault may have lost data. */
export async function noteDataLoss(context: CommandContext, command: Command): Promise<void> {
  if (!mayForceSync(command)) return;
  const { fleet, targetVault, stages, addNote } = context;
  const only = stages === undefined ? targetVault : undefined;
  const losses = await readKnownLosses(context);
  const own = losses.filter(({ instance = fleet.main.vault }) => (only ?? instance) === instance);
  if (own.length > 0) addNote?.('data-lost', ...own.map(lossId));
}
