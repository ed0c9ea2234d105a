/** The guard against a change to a workload that lacks a key or a Secret, and would still lack it afterwards. */

import { surveyApps } from '../../../changes/apps/survey.ts';
import { findUnmet, type UnmetReference } from '../../../changes/apps/unmet.ts';
import { readersUsedBy } from '../../../changes/checks/restarts.ts';
import { formatWorkload } from '../../../changes/delivery/state.ts';
import { mayHideEmptiedLine } from '../../../changes/references/compare.ts';
import { findUnreached, missingKeyReason } from '../../../changes/references/holders.ts';
import { readKeyNames } from '../../../changes/references/key-names.ts';
import { describeHolder } from '../../../changes/verdict/inventory-cards.ts';
import { fallBackTo } from '../../../core/async/interruption.ts';
import type { KeysAt } from '../../../core/ports/secret-sync.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import { pathsOf } from '../../../engine/permissions/visible-secrets.ts';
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
        keys: missing.keys,
        reason: missingKeyReason(missing),
      })),
    ...unmet,
  ].map(({ workload, secret, keys, reason }) => {
    const name = formatWorkload(workload);
    return {
      code: 'key-not-delivered' as const,
      subject: `${name} ${keys.join() || secret}`,
      names: [
        context.permissions.allows(context.actor, 'read', { namespace: workload.namespace })
          ? describeHolder({ name, reason })
          : 'A workload in another namespace needs a key that its Secret lacks.',
      ],
    };
  });
  return uniqueBy(found, ({ subject }) => subject);
};

/** Finds the references of the restarted workloads that stay unmet once the change is written and synced. */
async function findUnmetAfter(
  { writes, restarts }: InspectedChange,
  context: GuardContext,
): Promise<readonly UnmetReference[]> {
  const restarted = new Set(restarts.map(formatWorkload));
  const secrets = readersUsedBy(context, restarts);
  const survey = await surveyApps(context, { secrets, includes: () => false }, 'unready');
  const pending = writes.filter(({ isDone }) => !isDone);
  // Nobody knows yet which keys an undo or a copy will leave.
  const unknown = pending.filter(({ how, copies }) => how === 'restore' || copies).map(({ path }) => path);
  const after = (before: KeysAt): readonly UnmetReference[] => {
    const keysAt: KeysAt = (path) => {
      const keys = unknown.includes(path) ? undefined : before(path);
      const own = pending.filter((each) => each.path === path);
      return keys && [...keys, ...own.flatMap(({ generated, entered }) => [...generated, ...entered])];
    };
    return findUnmet(context, survey, keysAt)
      .filter(({ workload, reason }) => restarted.has(formatWorkload(workload)) && !onlyNeedsSync(reason))
      .filter(
        ({ isStuck, readers }) =>
          !isStuck || !readers.flatMap(pathsOf).some((each) => unknown.includes(each)),
      );
  };
  // Vault is only asked if its key names can change the answer.
  const readers = [...after(() => []).flatMap((each) => each.readers), ...secrets.filter(mayHideEmptiedLine)];
  if (readers.length === 0) return after(() => undefined);
  const { vault, call } = context;
  return after(await readKeyNames(vault, readers, call).catch(fallBackTo(() => undefined, call)));
}

function onlyNeedsSync(reason: UnmetReference['reason']): boolean {
  return 'cause' in reason
    ? reason.cause === 'not-synced'
    : reason.code === 'secret-awaited' && !!reason.target;
}
