/** Runs every check on a change to a value, whichever command, batch or schedule asked for it. */

import { assertNoRefusal } from '../../keys/refusals/refusal-error.ts';
import type { PlanContext } from '../delivery/plan/context.ts';
import { findDeniedRestarts } from '../delivery/plan/denied-restarts.ts';
import { previewDelivery } from '../delivery/plan/plan.ts';
import { confirmRegeneration } from '../delivery/plan/regeneration.ts';
import type { DeliveryState } from '../delivery/state.ts';
import { noteAmbiguousPaths } from '../holders/ambiguous-paths.ts';
import { withBlockedRestartsSkipped } from './blocked-restarts.ts';
import type { ChangeCheck, KvWrite, PlannedChange } from './change.ts';
import { deliveryChecks, isUndo } from './delivery-checks.ts';
import { noteFailingReaders } from './failing-readers.ts';
import { checkKeys } from './key-checks.ts';
import { pathChecks } from './path-checks.ts';
import { checkRestarts } from './restarts.ts';
import { roleChecks } from './role-checks.ts';
import { addWarnings } from './warnings.ts';

/** The user sees the first refusal in this order. */
const checks: readonly ChangeCheck[] = [
  ...pathChecks.map((check) => forKv(check)),
  ...roleChecks,
  ...deliveryChecks,
  forKv(checkKeys, ({ action }) => action === 'rotate'),
];

function forKv(check: ChangeCheck<KvWrite>, applies: (write: KvWrite) => boolean = () => true): ChangeCheck {
  return ({ source, ...change }, context) =>
    source.type === 'kv' && applies(source) ? check({ ...change, source }, context) : undefined;
}

/** Returns the delivery fields of a new operation's state, or throws a `RefusalError`. Changes nothing. */
export async function planChange(
  context: PlanContext,
  change: Omit<PlannedChange, 'delivery'>,
): Promise<DeliveryState> {
  const { recipients, request, source } = change;
  const [preview, deniedRestarts] = await Promise.all([
    previewDelivery(context, recipients, request),
    change.deniedRestarts ?? findDeniedRestarts(context, recipients, request),
  ]);
  const own = source.type === 'kv' ? [source] : [];
  const possible = await withBlockedRestartsSkipped(context, {
    ...change,
    delivery: preview,
    deniedRestarts,
  });
  const delivery = isUndo(source) ? possible : await checkRestarts(context, possible, own);
  try {
    for (const check of checks)
      assertNoRefusal([await check({ ...change, delivery, deniedRestarts }, context)], request.activity);
  } catch (error) {
    if (source.type === 'kv') noteAmbiguousPaths(context, source);
    throw error;
  }
  addWarnings(change, context);
  await noteFailingReaders({ ...change, delivery }, context);
  return { ...delivery, readers: confirmRegeneration(context, delivery.readers, request) };
}
