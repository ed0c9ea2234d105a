/** The guard against a write that would push out a version, unless that was answered. */

import { destroysCurrentVersion, findDroppedVersion } from '../../../changes/checks/dropped-versions.ts';
import { checkPinsSurvive } from '../../../changes/checks/path-checks.ts';
import { describeDroppedVersion, reasonOfDrop } from '../../../changes/write/state.ts';
import { fallBackOn } from '../../../core/errors.ts';
import { noWayBack } from '../../../core/plan.ts';
import { findingId, type PlannedWrite } from '../../../engine/gate.ts';
import { assertNoRefusal } from '../../../keys/refusals/refusal-error.ts';
import type { Guard, GuardContext, GuardFinding } from '../guard.ts';
import type { Surprise } from '../surprises.ts';

export const limits: Guard = async (change, context) => {
  // A plan reads the limit itself. Afterwards, a write waits for Vault in any case, and reports a denial of its own.
  const planned = context.isAfterPlan ? change.writes : [];
  const found = [
    findDroppedByAdditions(change, context),
    ...planned.map((each) =>
      findDroppedByWrite(each, context).catch(fallBackOn(['vault-denied', 'vault-missing'], [])),
    ),
  ];
  return (await Promise.all(found)).flat();
};

/** The limit may have been lowered, or the path written, while the request waited. */
async function findDroppedByWrite(
  { path, limitCheck, entered }: PlannedWrite,
  context: GuardContext,
): Promise<readonly GuardFinding[]> {
  if (limitCheck === undefined) return [];
  const { vault, call } = context;
  const { before, restores } = limitCheck;
  const metadata = await vault.metadata(path, call);
  // Check-and-set refuses this write anyway.
  if (metadata.currentVersion !== before) return [];
  const limit = await vault.versionLimit(metadata, call);
  const found = (code: Surprise['code'], text: string): readonly GuardFinding[] => [
    { code: 'drops-version', subject: path, id: findingId(code, `${vault.mount}/${path}`), names: [text] },
  ];
  if (destroysCurrentVersion({ metadata, limit })) return found(noWayBack.reason, noWayBack.message);
  const dropped = await findDroppedVersion(context, { path, metadata, limit, count: 1, restores, entered });
  return dropped === undefined ? [] : found(reasonOfDrop(dropped), describeDroppedVersion(dropped));
}

const findDroppedByAdditions: Guard = async ({ creations, target }, context) => {
  const additions = creations.filter(({ how, metadata }) => how === 'add' && metadata.currentVersion > 0);
  const found = additions.map(async ({ path, metadata, entered }): Promise<readonly GuardFinding[]> => {
    const limit = await context.vault.versionLimit(metadata, context.call);
    assertNoRefusal([checkPinsSurvive(context, { path, metadata, limit })], `adding to ${target}`);
    const dropped = await findDroppedVersion(context, { path, metadata, limit, count: 1, entered });
    if (dropped === undefined) return [];
    const names = [describeDroppedVersion(dropped)];
    return [{ code: 'drops-version', subject: `${path} ${dropped.version}`, names }];
  });
  return (await Promise.all(found)).flat();
};
