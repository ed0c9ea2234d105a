/** Starts the rotation of one secret, of whichever kind applies. */

import type { PlanContext } from '../../changes/delivery/plan/context.ts';
import type { CommandReply } from '../../core/cards/card.ts';
import { type StartContext, start } from '../../engine/start.ts';
import type { RotationRequest } from './kinds/definition.ts';
import { kindFor, rotationLocks } from './kinds/kinds.ts';
import { runUnlessChanged } from './late-request.ts';

/** Plans the rotation and runs it. If the rotation is refused, this throws before anything has changed. */
export async function startRotation(
  context: PlanContext & StartContext,
  request: RotationRequest,
): Promise<CommandReply> {
  const kind = kindFor(request, context);
  const state = await kind.plan(context, { ...request, finishesLeak: true });
  const locks = rotationLocks(context.vault, request.secret.name, kind.locks(state));
  return runUnlessChanged(context, {
    is: request.isUndo === true ? 'undo' : 'rotation',
    target: request.secret.name,
    changedAt: () => kind.rotatedAt?.(context, state),
    run: async (check) => ({
      operationCard: await start({ ...context, ...check }, kind.operation, state, locks),
    }),
  });
}
