/** The guard against overwriting a value without a safeguard whose read got no answer. */

import { formatWorkload } from '../../../changes/delivery/state.ts';
import { isUnanswered, readToDecide } from '../../../core/async/decision.ts';
import { attempt } from '../../../core/async/interruption.ts';
import { mapConcurrently } from '../../../core/async/map-concurrently.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import type { GatedChange } from '../../../engine/gate.ts';
import { repeatUnansweredProbe } from '../../lost-data/probe.ts';
import type { Guard, GuardContext, GuardFinding } from '../guard.ts';

const maxConcurrentLists = 16;

/** Whether the change would overwrite a value, and can still be left for later as a whole. */
export function isAboutToOverwrite({ overwrites, hasWritten }: Omit<GatedChange, 'route'>): boolean {
  return overwrites === true && !hasWritten;
}

export const unanswered: Guard = async (change, context) => {
  if (!isAboutToOverwrite(change)) return [];
  return (await Promise.all([findMissingBaselines(change, context), findUncheckedData(context)])).flat();
};

/** The subject is empty, because the next attempt may miss the pods of another workload. */
const findMissingBaselines: Guard = async ({ withoutBaseline = [] }, context) => {
  const { workloads, permissions, actor, call } = context;
  // A plan has no baselines yet, so this tries their requests while it is still possible to ask.
  const missing = await readToDecide(call, 'reading the state of workloads', (limited) =>
    mapConcurrently(withoutBaseline, maxConcurrentLists, async ({ workload, read }) => {
      if (read === 'unanswered') return [workload];
      return attempt(call, () => workloads[read](workload, limited).then(() => [])).recover((error) =>
        isUnanswered(error) ? [workload] : [],
      );
    }),
  );
  const names = uniqueBy(missing.flat(), formatWorkload).map((each) =>
    permissions.allows(actor, 'read', { namespace: each.namespace })
      ? formatWorkload(each)
      : 'a workload in another namespace',
  );
  return names.length === 0 ? [] : [{ code: 'baseline-unanswered', subject: '', names }];
};

async function findUncheckedData(context: GuardContext): Promise<readonly GuardFinding[]> {
  return (await repeatUnansweredProbe(context)) ? [{ code: 'data-unchecked', subject: '', names: [] }] : [];
}
