/** Copies an operation's state for a step to read. */

/** A list with at least this many items is too expensive to copy or compress again for every change. */
export const longList = 50;

const immutable = new WeakSet<object>();

/**
 * Returns a copy through which a step can't change the state. The items of long lists are frozen and shared instead of
 * copied, because a batch has up to a thousand items and reads its state dozens of times for each.
 */
export function copyState<State extends object>(state: State): State {
  const lists = Object.entries(state).filter(
    (entry): entry is [string, unknown[]] => Array.isArray(entry[1]) && entry[1].length >= longList,
  );
  const copy = deepCopy({ ...state, ...Object.fromEntries(lists.map(([key]) => [key, undefined])) });
  for (const [key, items] of lists) {
    let list: unknown;
    Object.defineProperty(copy, key, { get: () => (list ??= items.map(toImmutable)) });
  }
  return copy;
}

/** Whether this is a list item from `copyState`. Nothing in such an item can change, at any depth. */
export function isImmutable(item: unknown): item is object {
  return isObject(item) && immutable.has(item);
}

/** Returns a frozen copy of a list item, or the item itself if it is immutable already. */
export function toImmutable(item: unknown): unknown {
  if (!isObject(item) || immutable.has(item)) return item;
  const copy = deepCopy(item);
  freezeDeeply(copy);
  immutable.add(copy);
  return copy;
}

/** A state is almost all plain data, which this copies several times as fast as `structuredClone`. */
function deepCopy<T>(value: T): T {
  if (!isObject(value)) return value;
  if (Array.isArray(value)) return value.map(deepCopy) as T;
  if (Object.getPrototypeOf(value) !== Object.prototype) return structuredClone(value);
  const copy = { ...value };
  for (const key in copy) copy[key] = deepCopy(copy[key]);
  return copy;
}

function freezeDeeply(value: unknown): void {
  if (isObject(value)) for (const field of Object.values(Object.freeze(value))) freezeDeeply(field);
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}
