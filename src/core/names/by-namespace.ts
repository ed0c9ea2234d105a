/** Groups a cached list by namespace, so that a question about one namespace doesn't scan the whole cluster. */

interface Namespaced {
  readonly namespace: string;
}

const known = new WeakMap<readonly Namespaced[], ReadonlyMap<string, readonly Namespaced[]>>();

/** Keeps the order of the list. The result is reused for as long as the list exists, so the list must not change. */
export function groupByNamespace<T extends Namespaced>(
  list: readonly T[],
): ReadonlyMap<T['namespace'], readonly T[]> {
  const groups = known.getOrInsertComputed(list, () => Map.groupBy(list, ({ namespace }) => namespace));
  return groups as ReadonlyMap<T['namespace'], readonly T[]>;
}

/** Returns the objects that are in one of the namespaces. */
export function inNamespaces<T extends Namespaced>(
  list: readonly T[],
  namespaces: readonly string[],
): readonly T[] {
  const [groups, wanted] = [groupByNamespace(list), new Set(namespaces)];
  return [...groups.keys()].filter((each) => wanted.has(each)).flatMap((each) => groups.get(each) ?? []);
}
