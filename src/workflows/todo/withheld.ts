/** Finds the keys that get their value from a pull request, so that no step offers to write them. */

import type { Call } from '../../core/async/call.ts';
import { fallBackTo } from '../../core/async/interruption.ts';
import type { ProposalServices } from '../proposals/services.ts';
import { isInMount } from '../proposals/views.ts';
import { withheldKeys } from '../proposals/waiting.ts';
import type { WorkItem } from './items.ts';

export interface WithheldContext {
  readonly gitops?: ProposalServices | undefined;
  readonly call: Call;
}

/** If the pull requests can't be read, no key counts as withheld. The gate still refuses the write. */
export async function readWithheld({
  gitops,
  call,
}: WithheldContext): Promise<(path: string | undefined, key: string) => boolean> {
  if (gitops === undefined) return () => false;
  const all = await gitops.proposals.list(call).catch(fallBackTo([], call));
  return (path, key) =>
    all.some(
      ({ record }) => record.path === path && isInMount(gitops, record) && withheldKeys(record).includes(key),
    );
}

export async function markWithheld<Item extends WorkItem>(
  context: WithheldContext,
  items: readonly Item[],
): Promise<readonly Item[]> {
  const replacesLeak = ({ kind, next }: Item): boolean =>
    kind === 'leaked' && (next === 'set' || next === 'rotate');
  if (!items.some(replacesLeak)) return items;
  const isWithheld = await readWithheld(context);
  return items.map((item) =>
    replacesLeak(item) && isWithheld(item.path, item.key ?? '') ? { ...item, isWithheld: true } : item,
  );
}
