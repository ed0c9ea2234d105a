/** Finds out whether a freeze covers a leaked value. */

import { attempt } from '../../../src/core/async/interruption.ts';
import { formatObjectName, type ObjectName } from '../../../src/core/names/names.ts';
import { credentialsPath } from '../../../src/core/ports/vault.ts';
import type { View } from '../../../src/engine/operation.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import { type LeakedPathRecord, namespaceOfLeak } from '../../../src/keys/leaks/leaked-objects.ts';
import { frozenError } from '../../../src/workflows/freeze/frozen-error.ts';
import { findBlockingFreeze } from '../../../src/workflows/freeze/state.ts';
import { touchedInClusters } from '../../../src/workflows/freeze/touched-clusters.ts';
import { type BatchPlan, isRoleItem } from '../../../src/workflows/rotation/batch/state.ts';

/** The names under which a KV path or a role's credentials can be frozen. */
export function namesOfPath(view: View, path: string, readers: readonly ObjectName[]): readonly string[] {
  return (
    touchedInClusters([path, ...readers.flatMap((each) => [each.namespace, formatObjectName(each)])], view) ??
    []
  );
}

export function namesOfObject(leak: Parameters<typeof namespaceOfLeak>[0]): readonly string[] {
  return [namespaceOfLeak(leak), leak.target];
}

export function namesOfOrphan(
  view: View,
  record: Pick<LeakedPathRecord, 'target' | 'path'>,
): readonly string[] {
  return [...namesOfPath(view, record.path, []), ...(touchedInClusters(namesOfObject(record), view) ?? [])];
}

/** Threat: during an investigation, the attacker hides the leak. */
export async function assertNotFrozen(context: CommandContext, touched: readonly string[]): Promise<void> {
  const freeze = findBlockingFreeze(
    await context.freezes.read(context.call),
    () => touched,
    context.fleet.clusters,
  );
  if (freeze !== undefined) throw frozenError(freeze, context);
}

/** Only decides what the messages say, so it doesn't throw if the freezes can't be read. */
export async function isPartlyFrozen(context: CommandContext, plan: BatchPlan): Promise<boolean> {
  const { freezes, fleet, call } = context;
  const { rotations, manualPaths = [] } = plan.state;
  const touched = (): readonly string[] => [
    ...[...rotations, ...manualPaths, ...plan.leakedRoles].flatMap((item) => {
      const view = fleet.viewOf(item.view ?? context.view);
      return isRoleItem(item)
        ? namesOfPath(view, credentialsPath(item.role), view.secretSync.readersOfRole(item.role))
        : namesOfPath(view, item.path, view.secretSync.readersOf(item.path));
    }),
    ...plan.leakedObjects.flatMap(namesOfObject),
  ];
  return attempt(
    call,
    async () => findBlockingFreeze(await freezes.readRecent(), touched, fleet.clusters) !== undefined,
  ).recover(() => false);
}
