/** Chooses the ExternalSecret and the workloads that a to-do item names. */

import { formatWorkload } from '../../changes/delivery/state.ts';
import { formatPlainName, locate, noFocus } from '../../core/names/locate.ts';
import { formatObjectName } from '../../core/names/names.ts';
import { keepsPodsRunning } from '../../core/reasons/workloads.ts';
import { maySupply } from '../../engine/permissions/visible-secrets.ts';
import { preferredReader } from '../../keys/catalog/metadata-cache.ts';
import { isFailingSecret } from '../../keys/selection/missing.ts';
import type { LocatedFinding, Subject } from './item.ts';

/** Prefers an ExternalSecret that fetches the key. For an unfinished delivery, it then prefers one that fails. */
export function targetOf(
  { path = '', readers, facts }: Subject,
  name: string | undefined,
  isUndelivered?: boolean,
): string {
  const key = [...(facts?.keys ?? []), ...(facts?.formerKeys ?? [])].find((each) => each.key === name)?.key;
  const fetching = readers.filter(
    ({ reads }) => key && reads.some((read) => read.path === path && maySupply(read, key)),
  );
  const failing = isUndelivered ? readers.filter(isFailingSecret) : [];
  const candidates = [fetching, failing].find(({ length }) => length > 0) ?? readers;
  // A name with a cluster would limit a command to that cluster.
  const isShared = new Set(readers.map((each) => locate(noFocus, each).cluster)).size > 1;
  return preferredReader({ path, names: candidates.map(isShared ? formatPlainName : formatObjectName) });
}

/** Lists the workloads that use the target's Secret. They share its namespace, and so need no further permission. */
export function workloadsOf(
  { readers, surroundings }: Subject,
  target: string,
): Pick<LocatedFinding, 'toWatch' | 'toRestart'> {
  const all = readers
    .filter((each) => [formatObjectName(each), formatPlainName(each)].includes(target))
    .flatMap(
      ({ namespace, targetSecret }) => surroundings?.workloads.workloadsUsing(namespace, targetSecret) ?? [],
    );
  const stuck = all.filter(
    ({ uses, restartedBy }) =>
      uses.includes('volume') && restartedBy.who === 'no' && keepsPodsRunning(restartedBy.reason),
  );
  return { toWatch: all.map(formatWorkload), toRestart: stuck.map(formatWorkload) };
}
