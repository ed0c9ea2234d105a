/** Gathers a month's scheduled rotations in one thread, so that a night without a problem adds nothing to the channel. */

import { z } from 'zod';
import { isRecoverable } from '../../../core/async/interruption.ts';
import { inRoutineThread, type MessageRef } from '../../../core/ports/surface.ts';
import type { Operations } from '../../../engine/operation.ts';
import type { RecordKind } from '../../../engine/records/records.ts';
import type { ScheduleStore } from './reported.ts';

/** The month's first successful result. */
const Thread = z.strictObject({ month: z.string().max(7), message: z.record(z.string(), z.string()) });

export const monthlyThread: RecordKind<z.infer<typeof Thread>> = {
  name: 'schedule-thread',
  schema: Thread,
  replacesUnsigned: true,
};

interface ThreadContext extends ScheduleStore {
  readonly operations: Pick<Operations, 'start'>;
}

/** Starts operations in the thread for the month of `night`, which is a date. Without a thread, they use the channel. */
export function inMonthlyThread(
  { operations, records, call, log }: ThreadContext,
  night: string,
): Pick<Operations, 'start'> {
  const month = night.slice(0, 'YYYY-MM'.length);
  const store = records.of(monthlyThread);
  const warn = (error: unknown): undefined => {
    if (!isRecoverable(error, call)) throw error;
    log.warn({ reason: error.problem }, 'the schedule may start another thread');
  };
  return {
    async start(request) {
      const stored = await store.get(call).catch(warn);
      const thread =
        stored?.record?.month === month ? inRoutineThread(request.replyTo, stored.record.message) : undefined;
      if (thread !== undefined) return operations.start({ ...request, replyTo: thread });
      let message: MessageRef | undefined;
      const card = await operations.start({
        ...request,
        onFinalState(final) {
          message = final.messageRef;
          request.onFinalState?.(final);
        },
      });
      if (card?.state === 'success' && message !== undefined)
        await store.save(stored, { month, message }, call).catch(warn);
      return card;
    },
  };
}
