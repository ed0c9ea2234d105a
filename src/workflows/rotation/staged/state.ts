/** The journal state of a rotation or sync of a secret that has its own value in each cluster. */

import { z } from 'zod';
import type {
  DeliveringOperation,
  SingleDeliverySchema,
  SingleDeliveryState,
} from '../../../changes/delivery/deliveries.ts';
import { DeliveryChoices, RestartHold } from '../../../changes/delivery/plan/choices.ts';
import { sync } from '../../../changes/operations/sync/sync.ts';
import { KeyName, VaultPath } from '../../../core/names/names.ts';
import { ViewName } from '../../../core/ports/fleet.ts';
import { storedLike } from '../../../engine/records/stored-names.ts';
import { parseStored, safeParseStored } from '../../../engine/records/unknown-fields.ts';
import { rotationLocations } from '../../../keys/metadata/locations.ts';
import { BatchState } from '../batch/state.ts';
import { RecipeOptions } from '../kinds/definition.ts';
import { rotationOperations } from '../kinds/kinds.ts';

/**
 * The user's arguments. They are saved because each cluster's work (a stage) is planned from them when its turn
 * comes.
 */
export const StagedRequest = z.strictObject({
  action: z.enum(['rotate', 'sync']),
  ...DeliveryChoices.shape,
  hold: RestartHold.optional(),
  deleteLeaked: z.boolean().optional(),
  properties: z.array(KeyName).default([]),
  path: VaultPath.optional(),
  recipeOptions: RecipeOptions.optional(),
  location: z.enum(rotationLocations).optional(),
  overlap: z.boolean().optional(),
  reason: z.string().optional(),
});

export type StagedRequest = z.infer<typeof StagedRequest>;

type StageOperation = DeliveringOperation<SingleDeliverySchema>;

const stageOperations: readonly StageOperation[] = [...rotationOperations, sync];

/** The operation that runs in one stage, with its state. */
const StageWork = z
  .strictObject({
    kind: z.string(),
    state: storedLike(
      stageOperations.map(({ state }) => state),
      z.record(z.string(), z.unknown()),
    ),
  })
  .refine(({ kind, state }) =>
    stageOperations.some((each) => each.kind === kind && safeParseStored(each.state, state).success),
  );

export type StageWork = z.infer<typeof StageWork>;

export const StagedState = z.strictObject({
  /** The secret's name without a cluster. */
  target: z.string(),
  request: StagedRequest,
  settings: BatchState.shape.settings,
  /** One entry per cluster, in rollout order. `work` is absent until that cluster's turn has come. */
  stages: z.array(z.strictObject({ view: ViewName, target: z.string(), work: StageWork.optional() })).min(1),
  /** The index of the stage in progress. All earlier stages have finished. */
  current: z.int().min(0),
  /** The index of the stage's step to run next. */
  step: z.int().min(0),
});

export type StagedState = z.infer<typeof StagedState>;

export function operationOf({ kind }: StageWork): StageOperation {
  const operation = stageOperations.find((each) => each.kind === kind);
  if (operation === undefined) throw new Error(`${kind} can't be a stage`);
  return operation;
}

/** The journal only checks a stage's state. This also applies the defaults of its schema. */
export function stateOfWork(work: StageWork): SingleDeliveryState {
  return parseStored(operationOf(work).state, work.state);
}
