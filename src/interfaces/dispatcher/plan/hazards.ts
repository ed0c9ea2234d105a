/** Decides which of a request's notes make Slack ask before the command runs. Elsewhere, they are only warnings. */

import { createHash } from 'node:crypto';
import type { PlanAction, PlanStep } from '../../../core/plan.ts';
import { lossHazards, type StoredNote } from '../../../core/request-notes.ts';
import { lossNotes, type OpenLoss } from '../../../features/incidents/data/open-losses.ts';
import type { Command, CommandContext } from '../command.ts';
import { planId } from './summary.ts';

export type LossHazard = (typeof lossHazards)[number];

/** The code of a note that makes Slack ask. */
export type Hazard = LossHazard | 'removed-key' | 'undeliverable';

/** An undo has none of these steps. */
const newValues: readonly PlanAction[] = ['write', 'rotate-role', 'create-user'];

const overwrites: readonly PlanAction[] = [...newValues, 'restore', 'sync'];

const harmfulActions: Readonly<Record<LossHazard, readonly PlanAction[]>> = {
  'last-copies-unchecked': [...overwrites, 'restart'],
  'restarts-last-copies': ['restart'],
  'data-lost': overwrites,
};

export function findHazard(
  command: string,
  steps: readonly PlanStep[],
  notes: readonly StoredNote[],
): Hazard | undefined {
  const has = (hazard: Hazard): boolean => notes.some(({ code }) => code === hazard);
  const loss = findLossHazard(steps, notes);
  if (loss !== undefined && loss !== 'last-copies-unchecked') return loss;
  if (has('removed-key')) return 'removed-key';
  const canWait = command !== 'secret leaked' && steps.some(({ action }) => newValues.includes(action));
  return canWait && has('undeliverable') ? 'undeliverable' : loss;
}

export function findLossHazard(
  steps: readonly PlanStep[],
  notes: readonly StoredNote[],
): LossHazard | undefined {
  return lossHazards.findLast(
    (hazard) =>
      notes.some(({ code }) => code === hazard) &&
      steps.some(({ action }) => harmfulActions[hazard].includes(action)),
  );
}

/** The plan ID for a button. It includes the message's warning, because Vault can lose data before the button is pressed. */
export function confirmationId(steps: readonly PlanStep[], shown: LossHazard | undefined): string {
  const id = planId(steps);
  return shown === undefined
    ? id
    : createHash('sha256').update(`${id} ${shown}`).digest('hex').slice(0, id.length);
}

/** Returns why this ID doesn't confirm the plan. A warning also covers the less serious ones, so the questions come to an end. */
export function findUnconfirmed(
  id: unknown,
  steps: readonly PlanStep[],
  hazard: LossHazard | undefined,
): LossHazard | 'changed' | undefined {
  const levels = [undefined, ...lossHazards];
  const shown = levels.findIndex((each) => confirmationId(steps, each) === id);
  if (shown < 0) return 'changed';
  return levels.indexOf(hazard) > shown ? hazard : undefined;
}

function mayForceSync({ permission }: Command): boolean {
  return ['rotate', 'set', 'sync', 'propose'].some((each) => each === permission);
}

/** Warns a command that can force a sync, while its Vault may have lost data. */
export async function noteDataLoss(context: CommandContext, command: Command): Promise<void> {
  if (!mayForceSync(command)) return;
  const { fleet, targetVault, stages, addNote, call } = context;
  const only = stages === undefined ? targetVault : undefined;
  const isOwn = ({ instance = fleet.main.vault }: OpenLoss): boolean => (only ?? instance) === instance;
  for (const { code, names } of await lossNotes(context.losses(), isOwn, call)) addNote?.(code, ...names);
}
