/** The guard against a change to a workload that lacks a key or a Secret, and would still lack it afterwards. */

import { surveyApps } from '../../../changes/apps/survey.ts';
import { findUnmet, type UnmetReference } from '../../../changes/apps/unmet.ts';
import { readersUsedBy } from '../../../changes/checks/restarts.ts';
import type { PlanContext } from '../../../changes/delivery/plan/context.ts';
import { formatWorkload } from '../../../changes/delivery/state.ts';
import { findUnreached, missingKeyReason } from '../../../changes/references/holders.ts';
import { readKeysAfter } from '../../../changes/references/key-names.ts';
import { describeHolder } from '../../../changes/verdict/inventory-cards.ts';
import type { KeysAt } from '../../../core/ports/secret-sync.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import type { GatedChange } from '../../../engine/gate.ts';
import { pathsOf } from '../../../engine/permissions/visible-secrets.ts';
import type { GuardFinding } from '../guard.ts';

type Change = Pick<GatedChange, 'writes' | 'syncs' | 'restarts'>;

type Context = Omit<PlanContext, 'secrets' | 'settings'>;

export async function missingKey(change: Change, context: Context): Promise<readonly GuardFinding[]> {
  const unreached = change.writes
    .filter(({ isDone, how }) => !isDone && how !== 'restore')
    .map(({ path, generated, entered }) =>
      findUnreached(context, { path, keys: [...generated, ...entered] }, change.syncs),
    );
  const [ofRestarts, ...ofWrites] = await Promise.all([findUnmetAfter(change, context), ...unreached]);
  const found = [
    ...ofWrites
      .flatMap(({ missing }) => missing)
      .map(({ workload, ...missing }) => ({
        workload,
        secret: missing.reader.targetSecret,
        keys: missing.keys,
        reason: missingKeyReason(missing),
      })),
    ...ofRestarts.unmet,
  ].map(({ workload, secret, keys, reason }): GuardFinding => {
    const name = formatWorkload(workload);
    return {
      code: 'key-not-delivered',
      subject: `${name} ${keys.join() || secret}`,
      names: [
        context.permissions.allows(context.actor, 'read', { namespace: workload.namespace })
          ? describeHolder({ name, reason })
          : 'A workload in another namespace needs a key that its Secret lacks.',
      ],
    };
  });
  const { problem } = ofRestarts;
  return [
    ...uniqueBy(found, ({ subject }) => subject),
    ...(problem === undefined ? [] : [{ code: 'keys-unchecked', subject: '', names: [problem] } as const]),
  ];
}

/** Finds the references of the restarted workloads that stay unmet once the change is written and synced. */
async function findUnmetAfter(
  { writes, restarts }: Change,
  context: Context,
): Promise<{ readonly unmet: readonly UnmetReference[]; readonly problem: string | undefined }> {
  const restarted = new Set(restarts.map(formatWorkload));
  const secrets = readersUsedBy(context, restarts);
  const survey = await surveyApps(context, { secrets, includes: () => false }, 'unready');
  // Nobody knows yet which keys an undo or a copy will leave.
  const pending = writes
    .filter(({ isDone }) => !isDone)
    .map(({ path, how, copies, generated, entered }) => ({
      path,
      keys: how === 'restore' || copies ? undefined : [...generated, ...entered],
    }));
  const unknown = pending.flatMap(({ path, keys }) => (keys === undefined ? path : []));
  const find = (keysAt: KeysAt): readonly UnmetReference[] =>
    findUnmet(context, survey, keysAt)
      .filter(({ workload, reason }) => restarted.has(formatWorkload(workload)) && !onlyNeedsSync(reason))
      .filter(
        ({ isStuck, readers }) =>
          !isStuck || !readers.flatMap(pathsOf).some((each) => unknown.includes(each)),
      );
  const { keysAt, problem } = await readKeysAfter(context, pending, secrets, (each) =>
    find(each).flatMap(({ readers }) => readers),
  );
  return { unmet: find(keysAt), problem };
}

function onlyNeedsSync(reason: UnmetReference['reason']): boolean {
  return 'cause' in reason
    ? reason.cause === 'not-synced'
    : reason.code === 'secret-awaited' && !!reason.target;
}
