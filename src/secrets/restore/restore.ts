/** The operation that restores an earlier KV version and delivers it. */

import { timeToVerifyMs } from '../../delivery/inventory.ts';
import { defineOperation, type Operation } from '../../engine/operation.ts';
import { checkSet } from '../set/plan.ts';
import { touchedByVersion } from '../write/state.ts';
import { afterVersion, versionSteps } from '../write/steps.ts';
import { restoreCard } from './cards.ts';
import { type RestoreState, restoreType } from './state.ts';
import { type OwnLoginRestore, writeRestored } from './write.ts';

export function restoreOperation(ownLogin?: OwnLoginRestore): Operation<typeof RestoreState> {
  return defineOperation({
    ...restoreType,
    card: restoreCard,
    check: checkSet,
    touches: touchedByVersion,
    timeToVerifyMs,
    isPending: ({ write }) => write.state === 'waiting',
    ...afterVersion,
    steps: versionSteps<RestoreState>({
      name: 'restore',
      action: 'undo',
      run: (context) => writeRestored(context, ownLogin),
    }),
  });
}
