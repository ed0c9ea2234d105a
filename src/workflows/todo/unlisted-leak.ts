/** Lists the leak of a version that was already deleted when it was reported, so that its keys are unknown. */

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

export function describeUnlistedLeak(what: string, { version, next }: WorkFinding): string {
  return next === 'inspect'
    ? `Every value in v${version} of ${what} has leaked, and its workloads may still have them. That version is deleted, so its keys can’t be listed. Give them new values in Vault.`
    : `Replace the other values in ${what}: they may be from v${version}, which was deleted and then reported as leaked. If they are new, dismiss this item.`;
}
