/** Starts an operation on behalf of a request, with a state that fits the operation's schema. */

import type { z } from 'zod';
import type { Card } from '../core/cards/card.ts';
import type { MessageRef } from '../core/ports/surface.ts';
import type {
  Lock,
  Operations,
  OperationType,
  PlannedWork,
  RequestContext,
  StartRequest,
} from './operation.ts';

export interface StartContext
  extends Pick<
      RequestContext,
      'actor' | 'requestId' | 'replyTo' | 'storedView' | 'reviewWork' | 'confirmStart'
    >,
    Pick<StartRequest, 'onFinalState' | 'answers' | 'checkUnderLock'> {
  readonly outline?: Pick<PlannedWork, 'parts' | 'warnings'>;
  readonly operations: Pick<Operations, 'start'>;
  /** The operation ID (default: the request ID). A request that is delivered twice must produce the same ID. */
  readonly operationId?: string;
  /** The card that this operation replaces: its message if that is known, and the operation that showed it, if any. */
  readonly replaces?: { readonly id?: string; readonly messageRef: MessageRef | undefined };
}

/** The ID of the operation that `start` would begin. */
export function operationIdOf(context: Pick<StartContext, 'operationId' | 'requestId'>): string {
  return context.operationId ?? context.requestId;
}

/**
 * Runs the operation to completion and returns its final card, or undefined if another bot pod is already handling
 * this request. Throws already-at-work if another operation holds one of the locks.
 */
export async function start<Schema extends z.ZodObject>(
  context: StartContext,
  { kind }: OperationType<Schema>,
  state: NoInfer<z.infer<Schema>>,
  locks: readonly Lock[] = [],
): Promise<Card | undefined> {
  const { actor, requestId, replyTo, replaces, onFinalState, checkUnderLock } = context;
  const id = operationIdOf(context);
  // A dry run ends here, and so does a request whose plan has to be confirmed: see dispatcher/plan/review.ts.
  const { answers = [] } = (await context.reviewWork?.({ kind, state, ...context.outline })) ?? context;
  const notes = await context.confirmStart?.();
  const request = { id, kind, state, locks, view: context.storedView, actor, requestId, replyTo, notes };
  const predecessor = replaces && { continues: replaces.id, messageRef: replaces.messageRef };
  // operations.ts saves the journal and takes the locks. Then run.ts runs the steps.
  return context.operations.start({ ...request, ...predecessor, answers, onFinalState, checkUnderLock });
}
