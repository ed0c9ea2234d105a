/** Writes the values that a person has submitted on the one-time page. */

import type { FinalState } from '../../engine/operation.ts';
import { secretsIn } from '../../engine/permissions/visible-secrets.ts';
import type { StartContext } from '../../engine/start.ts';
import { type EnteredValues, type ValueHandler, writeOperationId } from '../../keys/values/request.ts';
import type { SetContext } from '../operations/set/plan.ts';
import { outcomeOfCard, outcomeOfWrite, refusedOutcome, writtenOutcome } from '../write/entry-outcome.ts';
import type { PendingValues } from '../write/pending-values.ts';
import type { EntryWrite } from './write.ts';

export interface PageOptions
  extends Omit<SetContext, 'actor' | 'call' | 'secrets'>,
    Pick<StartContext, 'operations' | 'storedView'> {
  readonly pendingValues: PendingValues;
}

/**
 * `plan` checks the permission again, and plans from the current version. The page gets its response as soon as the
 * write has finished, and the delivery continues.
 */
export function handlePage(
  options: PageOptions,
  plan: (context: SetContext, entered: EnteredValues) => Promise<EntryWrite>,
): ValueHandler {
  const { pendingValues } = options;
  return async (entered, call) => {
    const { request, values } = entered;
    const { actor, requestId, replyTo } = request;
    const context = { ...options, actor, call, secrets: secretsIn(options, actor) };
    const write = await plan(context, entered);
    const operationId = writeOperationId(request);
    const answered = { ...write, request };
    const written = pendingValues
      .add(operationId, values)
      .then((result) =>
        result.state === 'written' && write.writtenTitle !== undefined
          ? writtenOutcome(write.writtenTitle, answered)
          : outcomeOfWrite(result, answered),
      );
    let final: FinalState | undefined;
    const onFinalState = (state: FinalState): void => {
      final = state;
    };
    const ended = write
      .start({ ...context, requestId, replyTo, operationId, answers: request.answers, onFinalState }, [])
      .then((card) => outcomeOfCard(card, answered, final?.fault), refusedOutcome)
      .finally(() => pendingValues.drop(operationId));
    return Promise.race([written, ended]);
  };
}
