/**
 * Works out what has changed since a plan was shown. Nothing is stored about a shown plan, so this tries the likely
 * changes, and only reports one that reproduces the plan's ID.
 */

import { idsOf, type PlanBasis } from './questions.ts';
import { writesVersion } from './versions.ts';

export interface PlanChange {
  /** The path that was written since. `name` is absent if the requester may not see it. */
  readonly write?: { readonly name: string | undefined; readonly from: number; readonly to: number };
  /** The IDs of the questions that the earlier plan didn't have. */
  readonly newQuestions: readonly string[];
}

/** Each try hashes the whole plan, so a large one only gets a general message. */
const maxPaths = 5;
const maxWrites = 10;
const maxQuestions = 5;

export function findPlanChange(plan: PlanBasis, typed: string): PlanChange | undefined {
  const all = plan.questions.map(({ id }) => id);
  const additions = [[], all, ...(all.length > maxQuestions ? [] : all.map((id) => [id]))];
  for (const { earlier, write } of [{ earlier: plan, write: undefined }, ...beforeWrites(plan)]) {
    const newQuestions = additions.find((added) => {
      const questions = plan.questions.filter(({ id }) => !added.includes(id));
      const { id, lastingId } = idsOf({ ...earlier, questions });
      return typed === id || typed === lastingId;
    });
    if (newQuestions !== undefined) return { write, newQuestions };
  }
  return undefined;
}

function beforeWrites(
  plan: PlanBasis,
): readonly { readonly earlier: PlanBasis; readonly write: PlanChange['write'] }[] {
  const paths = [
    ...plan.steps.filter(writesVersion).map((step) => ({ ...step, version: (step.version ?? 1) - 1 })),
    ...plan.versions,
  ];
  if (paths.length > maxPaths) return [];
  return paths.flatMap(({ name, isHidden, version: to = 0 }) =>
    Array.from({ length: Math.min(to, maxWrites) }, (_, index) => {
      const moveBack = <Item extends { readonly name: string; readonly version?: number | undefined }>(
        item: Item,
      ): Item =>
        item.name === name && item.version !== undefined
          ? { ...item, version: item.version - index - 1 }
          : item;
      return {
        earlier: { ...plan, steps: plan.steps.map(moveBack), versions: plan.versions.map(moveBack) },
        write: { name: isHidden ? undefined : name, from: to - index - 1, to },
      };
    }),
  );
}
