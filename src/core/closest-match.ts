/** Finds the name that a typo most likely stands for. */

/** Longer input can't be a typo, so it is not compared. */
const maxTypedLength = 200;

/** The name most similar to what was typed, if it is at most a typo or two away. Case and the kind of separator only break a tie. */
export function closestMatch(typed: string, names: readonly string[]): string | undefined {
  if (typed.length > maxTypedLength) return undefined;
  const maxDistance = typed.length < 6 ? 1 : 2;
  return names
    .filter((name) => Math.abs(name.length - typed.length) <= maxDistance)
    .map((name) => ({ name, distance: editDistance(fold(name), fold(typed)) }))
    .filter(({ distance }) => distance <= maxDistance)
    .toSorted(
      (a, b) => a.distance - b.distance || editDistance(a.name, typed) - editDistance(b.name, typed),
    )[0]?.name;
}

/** Is the same for `API_KEY`, `api-key` and `apiKey`. */
export function lettersOf(name: string): string {
  return name.toLowerCase().replaceAll(/[^a-z\d]/g, '');
}

function fold(name: string): string {
  return name.toLowerCase().replaceAll('_', '-');
}

/** Levenshtein distance, one row at a time. */
export function editDistance(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, index) => index);
  for (let i = 1; i <= a.length; i += 1) {
    const next = [i];
    for (let j = 1; j <= b.length; j += 1) {
      const swap = (row[j - 1] ?? 0) + (a[i - 1] === b[j - 1] ? 0 : 1);
      next.push(Math.min(swap, (row[j] ?? 0) + 1, (next[j - 1] ?? 0) + 1));
    }
    row = next;
  }
  return row[b.length] ?? 0;
}
