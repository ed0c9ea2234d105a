/** Adapts the values of a proposal to the Flux objects that already refer to their Secret. */

import { findFluxDanger, lettersAndDigits } from '../../changes/checks/substitution.ts';
import { formatObjectName, type ObjectName } from '../../core/names/names.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import type { Workload } from '../../core/ports/workloads.ts';
import { quoteIfWord, upperSnakeCase } from '../../core/text.ts';
import type { RequestContext } from '../../engine/operation.ts';
import type { ValueSource } from '../../keys/values/sources.ts';

/** Leaves out the symbols that Flux would corrupt, and says so. `secrets` are the Secrets that will get the values. */
export function adaptToFlux(
  { cluster, workloads, addNote }: Pick<RequestContext, 'cluster' | 'workloads' | 'addNote'>,
  sources: readonly ValueSource[],
  secrets: readonly ObjectName[],
): ValueSource[] {
  if (!cluster.health().ready) return [...sources];
  return sources.map((source) => {
    if (source.by !== 'recipe') return source;
    const { name, recipe } = source;
    for (const secret of secrets) {
      const users = workloads.workloadsUsing(secret.namespace, secret.name).map((each) => forKey(each, name));
      // The requester chooses digits for a new key with its manifest in mind, so they count as its current format.
      const danger = findFluxDanger(users, recipe, recipe);
      if (danger === undefined) continue;
      addNote?.(danger, `${quoteIfWord(name)} in ${formatObjectName(secret)}`);
      return { ...source, recipe: { ...recipe, ...lettersAndDigits(recipe.length) } };
    }
    return source;
  });
}

/** The manifest isn't written yet, and may spell the key in another case. */
function forKey(workload: Workload, key: string): Workload {
  const isSame = (name: string): boolean => upperSnakeCase(name) === upperSnakeCase(key);
  return {
    ...workload,
    references: workload.references?.filter(({ keys }) => keys?.some(isSame) ?? true) ?? [],
  };
}

export function secretsOf(readers: readonly SyncedSecret[]): readonly ObjectName[] {
  return readers.map(({ namespace, targetSecret }) => ({ namespace, name: targetSecret }));
}
