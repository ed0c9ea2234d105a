/** Starts a batch of rotations once the user has confirmed its preview. */

import type { Answer } from '../../core/cards/card.ts';
import { resolveTypedTime } from '../../core/typed-time.ts';
import type { RequestContext } from '../../engine/operation.ts';
import { start } from '../../engine/start.ts';
import { batchType } from './batch.ts';
import { batchWarnings, previewCard } from './cards.ts';
import { type BatchRequest, planBatch } from './plan.ts';

/** Previews the batch, or runs it if the user has confirmed. */
export async function previewOrStartBatch(
  context: RequestContext,
  {
    confirm = false,
    before: typedBefore,
    ...request
  }: BatchRequest & { readonly confirm?: boolean | undefined },
): Promise<Answer> {
  const before = typedBefore && new Date(resolveTypedTime(typedBefore, context.clock.now())).toISOString();
  const plan = await planBatch(context, { ...request, before });
  const { state, parts } = plan;
  const outline = { parts, warnings: batchWarnings(plan) };
  if (!confirm || (state.rotations.length === 0 && state.manualPaths === undefined)) {
    const card = previewCard(plan, before);
    // If the user confirmed but nothing can be rotated, show a warning instead of a preview.
    const isRefused = confirm && (state.left.length > 0 || state.others !== undefined);
    return {
      card: isRefused ? { ...card, state: 'warning' } : card,
      planned: { kind: batchType.kind, state, ...outline },
    };
  }
  return { operationCard: await start({ ...context, outline }, batchType, state) };
}
