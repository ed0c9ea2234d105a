/** The guard against a change to a workload that lacks a key or a Secret, and would still lack it afterwards. */

import { surveyApps } from '../../../changes/apps/survey.ts';
import { findUnmet, lackedKeys, type UnmetReference } from '../../../changes/apps/unmet.ts';
import { readersUsedBy } from '../../../changes/checks/restarts.ts';
import { formatWorkload } from '../../../changes/delivery/state.ts';
import { findUnreached, missingKeyReason } from '../../../changes/references/holders.ts';
import { describeHolder } from '../../../changes/verdict/inventory-cards.ts';
import { isRecoverable } from '../../../core/async/interruption.ts';
import type { KeysAt } from '../../../core/ports/secret-sync.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import { pathsOf } from '../../../engine/permissions/visible-secrets.ts';
import { existingKeys } from '../../../keys/selection/existing.ts';
import type { Guard, GuardContext, InspectedChange } from '../guard.ts';

export const missingKey: Guard = async (change, context) => {
  const unreached = change.writes
    .filter(({ isDone, how }) => !isDone && how !== 'restore')
    .map(({ path, generated, entered }) =>
      findUnreached(context, { path, keys: [...generated, ...entered] }),
    );
  const [unmet, ...ofWrites] = await Promise.all([findUnmetAfter(change, context), ...unreached]);
  const found = [
    ...ofWrites
      .flatMap(({ missing }) => missing)
      .map(({ workload, ...missing }) => ({
        workload,
        secret: missing.reader.targetSecret,
        reason: missingKeyReason(missing),
      })),
    ...unmet,
  ].map(({ workload, secret, reason }) => {
    const name = formatWorkload(workload);
    return {
      code: 'key-not-delivered' as const,
      subject: `${name} ${lackedKeys(reason).join() || secret}`,
      names: [
        context.permissions.allows(context.actor, 'read', { namespace: workload.namespace })
          ? describeHolder({ name, reason })
          : 'A workload in another namespace needs a key that its Secret lacks.',
      ],
    };
  });
  return uniqueBy(found, ({ subject }) => subject);
};

/** What the restarted workloads lack once the change is written and synced. */
async function findUnmetAfter(
  { writes, restarts }: InspectedChange,
  context: GuardContext,
): Promise<readonly UnmetReference[]> {
  const restarted = new Set(restarts.map(formatWorkload));
  const secrets = readersUsedBy(context, restarts);
  const survey = await surveyApps(context, { secrets, includes: () => false }, 'unready');
  const pending = writes.filter(({ isDone }) => !isDone);
  const after = (before: KeysAt): readonly UnmetReference[] => {
    const keysAt: KeysAt = (path) => {
      const own = pending.filter((each) => each.path === path);
      const keys = own.some(({ how, copies }) => how === 'restore' || copies) ? undefined : before(path);
      return keys && [...keys, ...own.flatMap(({ generated, entered }) => [...generated, ...entered])];
    };
    return findUnmet(context, survey, keysAt).filter(
      ({ workload, reason }) => restarted.has(formatWorkload(workload)) && !onlyNeedsSync(reason),
    );
  };
  // Vault is only asked if its other keys could supply one.
  const suspects = after(() => []);
  if (suspects.length === 0) return [];
  const paths = new Set(suspects.flatMap(({ readers }) => readers.flatMap(pathsOf)));
  const keys = new Map(
    await Promise.all(
      [...paths].map(async (path) => {
        try {
          return [path, [...(await existingKeys(context.vault, path, context.call)).keys()]] as const;
        } catch (error) {
          if (!isRecoverable(error, context.call)) throw error;
          return [path, undefined] as const;
        }
      }),
    ),
  );
  return after((path) => keys.get(path));
}

function onlyNeedsSync(reason: UnmetReference['reason']): boolean {
  return 'cause' in reason
    ? reason.cause === 'not-synced'
    : reason.code === 'secret-awaited' && !!reason.target;
}
