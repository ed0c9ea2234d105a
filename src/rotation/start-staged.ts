/** Starts a rotation or sync of a secret that has its own value in each cluster. */

import type { Answer } from '../core/card.ts';
import { withoutCluster } from '../core/cluster-names.ts';
import type { ChatelaineError } from '../core/errors.ts';
import { amendError, isKnownError } from '../core/errors.ts';
import type { RequestContext } from '../engine/operation.ts';
import { start } from '../engine/start.ts';
import type { Stage, ViewName } from '../ports/fleet.ts';
import { staged } from './staged.ts';
import { planStage, stageLocks } from './staged-plan.ts';
import type { StagedRequest, StageWork } from './staged-state.ts';

export interface StagedContext extends RequestContext {
  inView(view: ViewName): RequestContext;
}

/** Turns a stage's refusal into a question for the user. Returns undefined to let the error through. */
type Ask = (error: ChatelaineError, stage: Stage) => Promise<Answer | undefined>;

/** `context` is in the first stage's view. Throws before anything has changed if a stage is refused. */
export async function startStaged(
  context: StagedContext,
  stages: readonly Stage[],
  request: StagedRequest,
  ask?: Ask,
): Promise<Answer> {
  const plans: StageWork[] = [];
  // A rotation that can't finish shouldn't start. A sync is safe to repeat, so it goes as far as it can.
  for (const stage of request.action === 'rotate' ? stages : stages.slice(0, 1)) {
    try {
      plans.push(await planStage(context.inView(stage.view), stage.target, request));
    } catch (error) {
      if (!isKnownError(error)) throw error;
      const question = await ask?.(error, stage);
      if (question !== undefined) return question;
      throw inStage(error, stage);
    }
  }
  const [first, ...later] = withoutRepeats(context, stages, plans);
  const [work] = plans;
  if (first === undefined || work === undefined) throw new Error('a staged operation needs a stage');
  const state = {
    target: withoutCluster(first.target),
    request,
    settings: context.settings,
    // The later stages are planned again when their turn comes, because their workloads may change meanwhile.
    stages: [{ ...first, work }, ...later],
    current: 0,
    step: 0,
  };
  return {
    operationCard: await start(context, staged, state, stageLocks(context.vault, first.target, work)),
  };
}

/**
 * Leaves out a stage that would change the same path or role as an earlier one, which delivers to both. That happens if
 * the clusters' ExternalSecrets share some of their paths.
 */
function withoutRepeats(
  context: StagedContext,
  stages: readonly Stage[],
  plans: readonly StageWork[],
): readonly Stage[] {
  const keys = stages.map(({ view, target }, index) => {
    const work = plans[index];
    const locks = work === undefined ? [] : stageLocks(context.inView(view).vault, target, work);
    return locks
      .map(({ key }) => key)
      .toSorted()
      .join(' ');
  });
  return stages.filter((_, index) => keys[index] === '' || keys.indexOf(keys[index] ?? '') === index);
}

/** Vault's errors name a path, which may be the same in every stage. */
function inStage(error: ChatelaineError, { target }: Stage): ChatelaineError {
  if (error.wrong.includes(target)) return error;
  return amendError(error, { wrong: `for ${target}, ${error.wrong}` });
}
