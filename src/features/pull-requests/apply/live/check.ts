/** What each kind of proposal provides, so that the bot can tell when its change is live. */

import type { Call } from '../../../../core/async/call.ts';
import type { ObjectName } from '../../../../core/names/names.ts';
import type { ApplyContext, StepProgress } from '../../../../workflows/proposals/proposal.ts';

/** 'invisible' means that the bot can't tell, because the object looks the same with and without the change. */
export type Arrival = 'seen' | 'invisible';

/** `onTimeout` means that the bot keeps waiting, and reports this result if nothing changes before the deadline. */
export type CheckResult = StepProgress | 'not-yet' | { readonly onTimeout: StepProgress };

export interface LiveCheck {
  /** Whether the change has reached the object `name`, which may be in another cluster. Undefined if it hasn't yet. */
  readonly checkArrival: (
    context: ApplyContext,
    name: ObjectName,
    call: Call,
  ) => Promise<Arrival | undefined>;
  /** Whether the change has taken effect. The final card can only be green if the result is 'done'. */
  readonly checkLive: (context: ApplyContext, call: Call) => Promise<CheckResult>;
  /** What to say about the object if the result is still 'not-yet' at the deadline. Default: it has not appeared. */
  readonly ifLate?: string;
}

export const notUpdated = 'has not been updated in the cluster';

/** A removal is live as soon as it has arrived, so one function checks both. */
export function removalCheck(
  checkGone: (context: ApplyContext, name: ObjectName, call: Call) => Promise<StepProgress | 'not-yet'>,
): LiveCheck {
  return {
    async checkArrival(context, name, call) {
      const gone = await checkGone(context, name, call);
      if (gone === 'not-yet') return undefined;
      return gone.state === 'done' ? 'seen' : 'invisible';
    },
    checkLive: (context, call) => checkGone(context, context.state.object, call),
    ifLate: notUpdated,
  };
}
