/** Reads the versions of the paths that a plan delivers. They are part of its ID, so an old answer fits no later loss. */

import { readersOfMerged, restartsAfterMerge } from '../../../changes/delivery/after-merge.ts';
import { readMetadataOnce } from '../../../changes/holders/read-path.ts';
import { readersUsedBy } from '../../../changes/holders/used-secrets.ts';
import { fallBackTo } from '../../../core/async/interruption.ts';
import { mapConcurrently } from '../../../core/async/map-concurrently.ts';
import type { PlanStep } from '../../../core/plan.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import type { GatedChange } from '../../../engine/gate.ts';
import { pathsOf } from '../../../engine/permissions/visible-secrets.ts';
import type { CommandContext } from '../command.ts';

export interface ReadVersion {
  /** The path with its mount. */
  readonly name: string;
  readonly vault: string;
  /** Undefined if it is missing or can't be read. That blocks nothing, because the command may be a repair. */
  readonly version: number | undefined;
  readonly isHidden: boolean;
}

export interface ChangeInView {
  readonly change: GatedChange;
  readonly context: CommandContext;
}

const maxConcurrentReads = 8;

/** Leaves out a path that a step writes, because that step names its version. */
export async function readVersions(
  changes: readonly ChangeInView[],
  steps: readonly PlanStep[],
): Promise<readonly ReadVersion[]> {
  const written = new Set(steps.filter(writesVersion).map(({ name }) => name));
  const paths = changes.flatMap(({ change: { syncs, restarts, merged = [] }, context }) => {
    const { secretSync, permissions, actor, vault, view } = context;
    const readers = [
      ...syncs.flatMap((each) => secretSync.externalSecret(each) ?? []),
      ...readersUsedBy(context, [...restarts, ...restartsAfterMerge(context, merged)]),
      ...readersOfMerged(secretSync, merged),
    ];
    return readers.flatMap((reader) =>
      pathsOf(reader).map((path) => ({
        context,
        path,
        name: `${vault.mount}/${path}`,
        vault: view.vault,
        isHidden: !permissions.allows(actor, 'read', { namespace: reader.namespace, path }),
      })),
    );
  });
  const wanted = uniqueBy(paths, ({ vault, name }) => `${vault} ${name}`).filter(
    ({ name }) => !written.has(name),
  );
  return mapConcurrently(wanted, maxConcurrentReads, async ({ context: { vault, call }, path, ...read }) => {
    const metadata = await readMetadataOnce(vault, path, call).catch(fallBackTo(undefined, call));
    return { ...read, version: metadata?.currentVersion };
  });
}

export function writesVersion({ action, version }: PlanStep): boolean {
  return version !== undefined && (action === 'write' || action === 'restore');
}
