/** Saves memory in lists that are cached for each of thousands of objects. */

const emptyList: readonly never[] = Object.freeze([]);

/** Returns a copy without spare capacity. V8 reserves 17 slots as soon as `push` or `filter` adds the first item. */
export function compactList<T>(list: readonly T[]): readonly T[] {
  return list.length === 0 ? emptyList : [...list];
}
