/** Starts a rotation or sync of a secret that has its own value in each cluster. */

import type { CommandReply } from '../../../core/cards/card.ts';
import { amendError, type ChatelaineError, isKnownError } from '../../../core/errors.ts';
import type { Stage, ViewName } from '../../../core/ports/fleet.ts';
import type { RequestContext } from '../../../engine/operation.ts';
import { start } from '../../../engine/start.ts';
import { isCausedBy } from '../../../keys/refusals/refusal.ts';
import { RefusalError } from '../../../keys/refusals/refusal-error.ts';
import { kindNamed } from '../kinds/kinds.ts';
import { lastOwnWrite, runUnlessChanged } from '../late-request.ts';
import { planStage, stageLocks } from './plan.ts';
import { staged } from './staged.ts';
import { type StagedRequest, type StageWork, stateOfWork } from './state.ts';

const changes = { rotate: 'rotation', sync: 'sync' } as const;

export interface StagedContext extends RequestContext {
  inView(view: ViewName): RequestContext;
}

/**
 * Turns the error that refused one cluster's plan into a question for the user. If it returns undefined, the error is
 * thrown.
 */
type Ask = (error: ChatelaineError, stage: Stage) => Promise<CommandReply | undefined>;

/**
 * Plans the operation and runs it, one cluster (stage) at a time. `context` must be for the first stage's Vault
 * mount. If a plan is refused, this throws before anything has changed.
 */
export async function startStaged(
  context: StagedContext,
  stages: readonly Stage[],
  request: StagedRequest,
  ask?: Ask,
): Promise<CommandReply> {
  const plans: StageWork[] = [];
  for (const stage of stages) {
    try {
      plans.push(await planStage(context.inView(stage.view), stage.target, request));
    } catch (error) {
      if (!isKnownError(error)) throw error;
      // A rotation doesn't start if it can't finish. A sync is safe to repeat, so it goes as far as it can.
      if (request.action === 'sync' && plans.length > 0) break;
      const question = await ask?.(error, stage);
      if (question !== undefined) return question;
      throw inStage(error, stage);
    }
  }
  const [first, ...later] = withoutRepeats(context, stages, plans);
  const [work] = plans;
  if (first === undefined || work === undefined) throw new Error('a staged operation needs a stage');
  const state = {
    target: first.name,
    request,
    settings: context.settings,
    // The later stages are planned again when their turn comes, because their workloads may change meanwhile.
    stages: [
      { view: first.view, target: first.target, work },
      ...later.map(({ view, target }) => ({ view, target })),
    ],
    current: 0,
    step: 0,
  };
  const parts = stages.flatMap(({ target, view }, index) =>
    plans[index] ? { ...plans[index], target, view } : [],
  );
  const locks = stageLocks(context.vault, first.target, work);
  return runUnlessChanged(context, {
    is: changes[request.action],
    target: first.name,
    changedAt: () =>
      request.action === 'sync'
        ? lastOwnWrite(context, context.secrets.find(first.target, 'sync').paths)
        : kindNamed(work.kind)?.rotatedAt?.(context, stateOfWork(work)),
    run: async (check) => ({
      operationCard: await start({ ...context, ...check, outline: { parts } }, staged, state, locks),
    }),
  });
}

/**
 * Leaves out a cluster whose rotation would change the same paths or roles as an earlier cluster's, because the
 * earlier rotation delivers the new value to both. That happens if the clusters' ExternalSecrets share some of their
 * paths.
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

/**
 * Adds the secret's name, with its cluster, to an error. Vault's errors name only a path, which may be the same in
 * every cluster.
 */
function inStage(error: ChatelaineError, { target }: Stage): ChatelaineError {
  const isNamed =
    error instanceof RefusalError
      ? isCausedBy(error.refusal, target)
      : isKnownError(error, 'not-permitted', 'no-such-secret');
  if (isNamed) return error;
  return amendError(error, { problem: `can’t update ${target}, because ${error.problem}` });
}
