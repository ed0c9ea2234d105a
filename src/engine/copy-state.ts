/** Copies an operation's state for a step to read. */

const longList = 50;

/**
 * Returns a deep copy in which long lists are copied only when they are read. That keeps batch operations fast: their
 * state has a list of up to a thousand items, and for each item they read the state's other fields dozens of times.
 */
export function copyState(state: Readonly<Record<string, unknown>>): Record<string, unknown> {
  const lists = Object.keys(state).filter(
    (key) => Array.isArray(state[key]) && state[key].length >= longList,
  );
  const copy = structuredClone({ ...state, ...Object.fromEntries(lists.map((key) => [key, undefined])) });
  for (const key of lists) {
    let list: unknown;
    Object.defineProperty(copy, key, { get: () => (list ??= structuredClone(state[key])) });
  }
  return copy;
}
