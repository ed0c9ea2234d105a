/** Extends a leak to the paths from which its values were copied. */

import { uniqueBy } from '../../../src/core/unique-by.ts';
import { type CommandContext, commandPart } from '../../../src/interfaces/dispatcher/command.ts';
import { type BatchPlan, isRoleItem } from '../../../src/workflows/rotation/batch/state.ts';
import { idOfPath, recordLeak } from '../../../src/workflows/rotation/leaks/record.ts';
import type { Leak, LeakedSource } from '../../../src/workflows/rotation/leaks/sources.ts';

declare module '../../../src/interfaces/dispatcher/command.ts' {
  interface CommandParts {
    findLeakedSources(context: CommandContext, leaks: readonly Leak[]): Promise<readonly LeakedSource[]>;
  }
}

export function findSources(
  context: CommandContext,
  { state, leakedKeys }: BatchPlan,
): Promise<readonly LeakedSource[]> {
  const keys = new Map(leakedKeys?.map((each) => [idOfPath(each), each.keys]));
  const paths = [
    ...(state.manualPaths ?? []),
    ...state.rotations.flatMap((each) => (isRoleItem(each) ? [] : each)),
  ];
  return commandPart(context, 'findLeakedSources')(
    context,
    uniqueBy(paths, idOfPath).map((each) => ({ ...each, keys: keys.get(idOfPath(each)) })),
  );
}

export function noteSource({ addNote }: CommandContext, { name, mayReport }: LeakedSource): void {
  addNote?.(mayReport ? 'copy-source' : 'copy-source-unreported', name ?? 'another path');
}

/** Only records the leak. It replaces nothing there. */
export async function reportAtSources(
  context: CommandContext,
  plan: BatchPlan,
  sources: readonly LeakedSource[],
): Promise<void> {
  for (const source of sources) {
    const state = { ...plan.state, rotations: [], manualPaths: [source] };
    const only = { ...plan, state, leakedKeys: [source], leakedRoles: [], leakedObjects: [] };
    const mayReport = source.mayReport && (await recordLeak(context, only)).unlisted === undefined;
    // In Slack, the result goes to a channel.
    const name = source.isOwn || context.actor.surface !== 'slack' ? source.name : undefined;
    noteSource(context, { ...source, name, mayReport });
  }
}
