/** The guard against a new key whose write would push out a version. */

import { findDroppedVersion } from '../../../changes/checks/dropped-versions.ts';
import { checkPinsSurvive } from '../../../changes/checks/path-checks.ts';
import { describeDroppedVersion } from '../../../changes/write/state.ts';
import { assertNoRefusal } from '../../../keys/refusals/refusal-error.ts';
import type { Guard, GuardFinding } from '../guard.ts';

/** Finds a version that an added key would push out. Any other write is bound to the version that its plan checked. */
export const limits: Guard = async ({ creations, target }, context) => {
  const additions = creations.filter(({ how, metadata }) => how === 'add' && metadata.currentVersion > 0);
  const found = additions.map(async ({ path, metadata }): Promise<readonly GuardFinding[]> => {
    const limit = await context.vault.versionLimit(metadata, context.call);
    assertNoRefusal([checkPinsSurvive(context, { path, metadata, limit })], `adding to ${target}`);
    const dropped = await findDroppedVersion(context, { path, metadata, limit, count: 1 });
    if (dropped === undefined) return [];
    const names = [describeDroppedVersion(dropped)];
    return [{ code: 'drops-version', subject: `${path} ${dropped.version}`, names }];
  });
  return (await Promise.all(found)).flat();
};
