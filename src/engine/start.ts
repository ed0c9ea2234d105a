/** Starts an operation on behalf of a request, with a state that fits the operation's schema. */

import type { z } from 'zod';
import type { Card } from '../core/cards/card.ts';
import type { MessageRef } from '../ports/surface.ts';
import type { Lock, Operations, OperationType, RequestContext, StartRequest } from './operation.ts';

export interface StartContext
  extends Pick<RequestContext, 'actor' | 'requestId' | 'replyTo'>,
    Pick<StartRequest, 'outline'> {
  readonly operations: Pick<Operations, 'start'>;
  /** The operation ID (default: the request ID). A request that is delivered twice must produce the same ID. */
  readonly operationId?: string;
  /** An earlier operation whose card this operation replaces, with that card's message if it is known. */
  readonly replaces?: { readonly id: string; readonly messageRef: MessageRef | undefined };
}

/**
 * Runs the operation to completion and returns its final card, or undefined if another bot pod is already handling
 * this request. Throws already-at-work if another operation holds one of the locks.
 */
export function start<Schema extends z.ZodObject>(
  { operations, actor, requestId, replyTo, operationId: id = requestId, replaces, outline }: StartContext,
  { kind }: OperationType<Schema>,
  state: NoInfer<z.infer<Schema>>,
  locks: readonly Lock[] = [],
): Promise<Card | undefined> {
  const predecessor = replaces && { continues: replaces.id, messageRef: replaces.messageRef };
  return operations.start({
    id,
    kind,
    state,
    actor,
    requestId,
    replyTo,
    locks,
    ...(outline && { outline }),
    ...predecessor,
  });
}
