/** Gives `secret status` the to-do items that say why a secret doesn't sync, or why its app has an unready pod. */

import { consumersOfReaders } from '../../../src/changes/delivery/observe-pods.ts';
import { formatWorkload } from '../../../src/changes/delivery/state.ts';
import { readersUsedBy } from '../../../src/changes/holders/used-secrets.ts';
import { isGuessedGap } from '../../../src/changes/references/stuck.ts';
import { formatObjectName } from '../../../src/core/names/names.ts';
import type { Secret } from '../../../src/engine/permissions/visible-secrets.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import type { WorkItem } from '../../../src/workflows/todo/items.ts';
import { workSourceOf } from '../../../src/workflows/todo/open-work.ts';
import { readItems } from '../../../src/workflows/todo/read.ts';

/** The items of the other secrets that its unready workloads use. It makes no request while they are all ready. */
export async function readCausesElsewhere(
  context: CommandContext,
  { target }: Secret,
): Promise<readonly WorkItem[]> {
  const unready = new Set(context.workloads.unreadyWorkloads().map(formatWorkload));
  const workloads = consumersOfReaders(context.workloads, [target])
    .map(({ workload }) => workload)
    .filter((each) => each.ready < each.replicas || unready.has(formatWorkload(each)));
  const used = new Set(readersUsedBy(context, workloads).map(formatObjectName));
  used.delete(formatObjectName(target));
  if (used.size === 0) return [];
  const secrets = context.secrets.all(target.namespace).filter((each) => used.has(formatObjectName(each)));
  const scope = { secrets, includes: () => false };
  const { open } = await readItems(workSourceOf(context), scope, context.call, { maxAgeMs: 0 });
  const names = new Set(workloads.map(formatWorkload));
  return open.filter(
    ({ kind, unmet = [] }) =>
      kind === 'sync-failing' ||
      unmet.some(
        ({ workload, secret, reason }) =>
          names.has(formatWorkload(workload)) &&
          !isGuessedGap(reason) &&
          secrets.some(({ targetSecret }) => targetSecret === secret),
      ),
  );
}

/** The card has its own lines about the keys that Vault lacks, with the commands that provide them. */
export function ownCauses(open: readonly WorkItem[]): readonly WorkItem[] {
  return open.filter(
    ({ kind, loss, missingKeys = [] }) =>
      kind === 'sync-failing' && loss === undefined && missingKeys.length === 0,
  );
}
