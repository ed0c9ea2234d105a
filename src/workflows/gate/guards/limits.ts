/** The guard against a write that would push out a version, if its plan hasn't shown that. */

import { destroysCurrentVersion, findDroppedVersion } from '../../../changes/checks/dropped-versions.ts';
import { checkPinsSurvive } from '../../../changes/checks/path-checks.ts';
import { describeDroppedVersion } from '../../../changes/write/state.ts';
import { fallBackOn } from '../../../core/errors.ts';
import { noWayBack } from '../../../core/plan.ts';
import type { PlannedWrite } from '../../../engine/gate.ts';
import { assertNoRefusal } from '../../../keys/refusals/refusal-error.ts';
import type { Guard, GuardContext, GuardFinding } from '../guard.ts';

export const limits: Guard = async (change, context) => {
  // A plan reads the limit itself. Afterwards, a write waits for Vault in any case, and reports a denial of its own.
  const planned = context.isAfterPlan ? change.writes : [];
  const found = [
    findDroppedByAdditions(change, context),
    ...planned.map((each) => findUnplanned(each, context).catch(fallBackOn(['vault-denied', 'vault-missing'], []))),
  ];
  return (await Promise.all(found)).flat();
};

/** The limit may have been lowered, or the server replaced, while the request waited. */
async function findUnplanned(
  { path, limitCheck }: PlannedWrite,
  context: GuardContext,
): Promise<readonly GuardFinding[]> {
  if (limitCheck === undefined) return [];
  const { vault, call } = context;
  const { before, restores, drops } = limitCheck;
  const metadata = await vault.metadata(path, call);
  // Check-and-set refuses this write anyway.
  if (metadata.currentVersion !== before) return [];
  const limit = await vault.versionLimit(metadata, call);
  if (destroysCurrentVersion({ metadata, limit }))
    return [{ code: 'drops-version', subject: `${path} ${before}`, names: [noWayBack.message] }];
  const dropped = await findDroppedVersion(context, { path, metadata, limit, count: 1, restores });
  return dropped === undefined || dropped.version === drops
    ? []
    : [
        {
          code: 'drops-version',
          subject: `${path} ${dropped.version}`,
          names: [describeDroppedVersion(dropped)],
        },
      ];
}

const findDroppedByAdditions: Guard = async ({ creations, target }, context) => {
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
