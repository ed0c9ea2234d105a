/** Hides the parts of a result that the caller may not see. */

import { inNamespaces } from '../../../core/names/by-namespace.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import type { ResultFacts } from '../../../core/result/schema.ts';
import { unlessRefused } from '../unless-refused.ts';

/** Returns the cached lists of the secrets that the caller may read. */
export type ReadableLists = () => readonly (readonly SyncedSecret[])[];

/**
 * Removes the entries that the caller may not see from a result, and reports only how many there are. ExternalSecrets
 * in any namespace can read the same path, and a grant for one of them must not reveal the others. Workloads and
 * database users are filtered by namespace, because each is in the same namespace as its ExternalSecret.
 */
export function visibleFacts(facts: ResultFacts, lists: ReadableLists): ResultFacts {
  if (facts.externalSecrets === undefined) return facts;
  const readable = readableNames(lists, facts.externalSecrets.map(namespaceOf));
  const externalSecrets = facts.externalSecrets.filter(
    ({ name }) => name === facts.secret || readable.has(name),
  );
  const namespaces = new Set(externalSecrets.map(namespaceOf));
  const workloads = facts.workloads?.filter((each) => namespaces.has(namespaceOf(each)));
  const databaseUsers = facts.databaseUsers?.filter((each) => namespaces.has(namespaceOf(each)));
  const otherHolders = facts.otherHolders?.filter(
    ({ namespace }) => namespace === undefined || namespaces.has(namespace),
  );
  const hiddenOthers = countHidden(facts.otherHolders, otherHolders);
  const hidden = {
    ...(hiddenOthers > 0 && { otherHolders: hiddenOthers }),
    externalSecrets: countHidden(facts.externalSecrets, externalSecrets),
    workloads: countHidden(facts.workloads, workloads),
    databaseUsers: countHidden(facts.databaseUsers, databaseUsers),
  };
  const isAnyHidden = Object.values(hidden).some((count) => count > 0);
  return isAnyHidden ? { ...facts, externalSecrets, workloads, databaseUsers, otherHolders, hidden } : facts;
}

function countHidden(all: readonly unknown[] = [], visible: readonly unknown[] = []): number {
  return all.length - visible.length;
}

/**
 * Returns the names of the secrets that the caller may read in these namespaces. Empty if the bot can't read the
 * cluster, so that nothing is revealed by mistake.
 */
function readableNames(lists: ReadableLists, namespaces: readonly string[]): ReadonlySet<string> {
  return new Set(
    unlessRefused(lists)?.flatMap((list) => inNamespaces(list, namespaces).map(formatObjectName)),
  );
}

function namespaceOf({ name }: { readonly name: string }): string {
  return name.slice(0, name.indexOf('/'));
}
