/** Takes every way of changing something out of a command's context. */

import { refuseWriteInDryRun } from '../../../core/plan.ts';
import type { Fleet, View } from '../../../engine/operation.ts';
import { readOnlyPorts } from '../../../workflows/freeze/check.ts';
import type { CommandContext } from '../command.ts';

/**
 * Returns the context for a dry run, so that it stays harmless even if a handler forgets to present its plan. Records
 * are protected through the call.
 */
export function readOnlyContext(context: CommandContext): CommandContext {
  const views = new Map<View, View>();
  const fleet: Fleet = {
    ...context.fleet,
    viewOf(name) {
      const view = context.fleet.viewOf(name);
      const readOnly = views.get(view) ?? { ...view, ...readOnlyPorts(view), fleet };
      views.set(view, readOnly);
      return readOnly;
    },
  };
  const { call, operations, valueRequests } = context;
  return {
    ...context,
    ...readOnlyPorts(context),
    fleet,
    call: { ...call, isDryRun: true },
    operations: {
      ...operations,
      start: refuseWriteInDryRun,
      claim: refuseWriteInDryRun,
      receive: refuseWriteInDryRun,
    },
    valueRequests: valueRequests && { ...valueRequests, ask: refuseWriteInDryRun },
    inView: (view) => readOnlyContext(context.inView(view)),
  };
}
