/** Lists the leaks of a deleted version, whose keys Vault doesn't list. */

import { isReadable } from '../../changes/lost/find.ts';
import { findOpenUnlistedLeak } from '../../keys/state/unlisted-leak.ts';
import type { Subject, WorkFinding } from './item.ts';

export function findUnlistedLeak({ facts }: Subject): readonly WorkFinding[] {
  if (facts === undefined) return [];
  const keys = facts.keys.map(({ key }) => key);
  const leak = findOpenUnlistedLeak(facts.metadata, keys);
  if (leak === undefined) return [];
  const { version, at: date } = leak;
  return [
    { version, date, occurrence: date, isUnlisted: true, next: keys.length === 0 ? 'inspect' : 'rotate' },
  ];
}

/** Both `set` and `rotate` are refused while the newest version is deleted. */
export function afterRecovery({ facts }: Subject, found: WorkFinding): WorkFinding {
  const isRefused =
    facts !== undefined && !isReadable(facts.metadata) && ['set', 'rotate'].includes(found.next);
  return isRefused ? { ...found, next: 'inspect', obstacle: undefined, awaitsRecovery: true } : found;
}

/** Returns undefined for any other leak. */
export function describeDeletedLeak(what: string, item: WorkFinding): string | undefined {
  const { version, next, isUnlisted, awaitsRecovery } = item;
  if (awaitsRecovery)
    return `${what} has leaked, and its newest version is deleted. Put the key back in Vault, then replace it.`;
  if (!isUnlisted) return undefined;
  return next === 'inspect'
    ? `Every value in v${version} of ${what} has leaked, and its workloads may still have them. That version is deleted, so its keys can’t be listed. Put them back in Vault, then replace them.`
    : `Replace the other values in ${what}: they may be from v${version}, which was deleted and then reported as leaked. If they are new, dismiss this item.`;
}
