/** Starts a batch of rotations once the user has confirmed its preview. */

import type { CommandReply } from '../../../core/cards/card.ts';
import { resolveTypedTime } from '../../../core/typed-time.ts';
import type { RequestContext } from '../../../engine/operation.ts';
import { type StartContext, start } from '../../../engine/start.ts';
import { batchType } from './batch.ts';
import { batchWarnings, previewCard } from './cards.ts';
import { type BatchRequest, planBatch } from './plan.ts';
import { type BatchPlan, hasManualWork } from './state.ts';

interface TypedBatch {
  readonly plan: BatchPlan;
  /** The time that the user typed, in ISO 8601. */
  readonly before: string | undefined;
  readonly outline: NonNullable<StartContext['outline']>;
}

export async function planTypedBatch(context: RequestContext, request: BatchRequest): Promise<TypedBatch> {
  const before =
    request.before && new Date(resolveTypedTime(request.before, context.clock.now())).toISOString();
  const plan = await planBatch(context, { ...request, before });
  return { plan, before, outline: { parts: plan.parts, warnings: batchWarnings(plan) } };
}

/** Previews a bulk rotation, or runs it if the user has confirmed. */
export async function previewOrStartBatch(
  context: RequestContext,
  { confirm = false, ...request }: BatchRequest & { readonly confirm?: boolean | undefined },
): Promise<CommandReply> {
  const { plan, before, outline } = await planTypedBatch(context, request);
  const { state } = plan;
  if (!confirm || state.rotations.length === 0) {
    const card = previewCard(plan, before);
    // If the user confirmed but nothing can be rotated, show a warning instead of a preview.
    const isRefused = confirm && hasManualWork(state);
    return {
      card: isRefused ? { ...card, state: 'warning' } : card,
      planned: { kind: batchType.kind, state, ...outline },
    };
  }
  return { operationCard: await start({ ...context, outline }, batchType, state) };
}
