/** The operation that restores an earlier KV version and delivers it. */

import { defineOperation, type StepContext } from '../../../engine/operation.ts';
import type { DeliveringOperation } from '../../delivery/deliveries.ts';
import { timeToVerifyMs } from '../../delivery/inventory.ts';
import { applyPasswords } from '../../issuers/apply.ts';
import { finishAtIssuers } from '../../issuers/finish.ts';
import { writeWithCredentials } from '../../issuers/prepare.ts';
import { changeOfVersion, touchedByVersion } from '../../write/state.ts';
import { checkSet } from '../set/plan.ts';
import { stepsOfSet } from '../set/plan-steps.ts';
import { versionDelivery } from '../version/deliveries.ts';
import { afterVersion, versionSteps } from '../version/steps.ts';
import { restoreCard } from './cards.ts';
import { type RestoreState, restoreType } from './state.ts';
import { type OwnLoginRestore, writeRestored } from './write.ts';

export function restoreOperation(ownLogin?: OwnLoginRestore): DeliveringOperation<typeof RestoreState> {
  return defineOperation({
    ...restoreType,
    card: restoreCard,
    check: checkSet,
    deliveries: (state) => [versionDelivery(state, 'existing')],
    planSteps: stepsOfSet,
    change: (state) => changeOfVersion('undo', state),
    touches: touchedByVersion,
    timeToVerifyMs,
    isPending: ({ write }) => write.state === 'waiting',
    ...afterVersion,
    steps: [
      ...versionSteps<RestoreState>({
        name: 'restore',
        action: 'undo',
        run: (context) => restoreWithCredentials(context, ownLogin),
      }),
      finishAtIssuers,
    ],
  });
}

/** Restores the version, and makes the issuers accept its credentials again. */
export async function restoreWithCredentials(
  context: StepContext<RestoreState>,
  ownLogin?: OwnLoginRestore,
): Promise<void> {
  await writeWithCredentials(context, () => writeRestored(context, ownLogin));
  await applyPasswords(context);
}
