/** The guards for a Vault that has lost data, for example through a restore. */

import { findLastCopies, nameLastCopies } from '../../../changes/delivery/pods/last-copies.ts';
import { formatWorkload } from '../../../changes/delivery/state.ts';
import { formatFullName } from '../../../core/names/locate.ts';
import { otherVaultName, shownVaultName } from '../../../core/ports/fleet.ts';
import { dataLostError } from '../../lost-data/hold.ts';
import { lossId, openLossesIn } from '../../lost-data/open-losses.ts';
import { syncTimesIn } from '../../lost-data/synced.ts';
import { type Guard, unchecked } from '../guard.ts';

/** Until a person confirms the data, any Secret may have the only copy of a value. */
export const lostData: Guard = async (_change, context) => {
  const { fleet, view } = context;
  try {
    return openLossesIn(await context.losses())
      .filter(({ instance }) => instance === otherVaultName(fleet, view))
      .map(lossId)
      .map((id) => ({
        code: 'data-lost',
        subject: id,
        names: [id],
        error: dataLostError(shownVaultName(fleet, view.vault)),
      }));
  } catch (error) {
    return unchecked(error, context);
  }
};

/** Once a Secret has synced from such a Vault, only the pods have its old values. */
export const lastCopyInPods: Guard = async ({ restarts }, context) => {
  if (restarts.length === 0) return [];
  const names = restarts.map((each) => `${each.kind} ${formatFullName(context.view, each)}`);
  try {
    const copies = await findLastCopies(context, syncTimesIn(await context.losses()), names);
    return copies.map((each) => ({
      code: 'restarts-last-copies',
      subject: formatWorkload(each.workload),
      names: nameLastCopies(context, [each]),
    }));
  } catch (error) {
    return unchecked(error, context);
  }
};
