/** Finds what most of several examples have in common. */

/** Returns the most frequent string. The first one wins a tie. */
export function mostCommon(texts: readonly string[]): string | undefined {
  const counts = new Map<string, number>();
  for (const text of texts) counts.set(text, (counts.get(text) ?? 0) + 1);
  return [...counts].toSorted(([, one], [, other]) => other - one)[0]?.[0];
}

/** Returns the string that makes up more than half of the list, if there is one. */
export function majorityOf(texts: readonly string[]): string | undefined {
  const most = mostCommon(texts);
  return texts.filter((each) => each === most).length > texts.length / 2 ? most : undefined;
}

/** Returns the majority value. Maps are compared key by key, and other values as a whole. */
export function majorityValue(values: readonly unknown[]): unknown {
  const maps = values.filter(
    (each): each is Readonly<Record<string, unknown>> =>
      typeof each === 'object' && each !== null && !Array.isArray(each),
  );
  if (maps.length <= values.length / 2) {
    const most = mostCommon(values.map((each) => JSON.stringify(each)));
    const alike = values.filter((each) => JSON.stringify(each) === most);
    // A variable may not be defined for a new app.
    return alike.length > values.length / 2 && most?.includes('${') !== true ? alike[0] : undefined;
  }
  const keys = [...new Set(maps.flatMap((each) => Object.keys(each)))];
  const entries = keys.flatMap((key) => {
    const found = maps.filter((each) => key in each).map((each) => each[key]);
    if (found.length <= values.length / 2) return [];
    const common = majorityValue(found);
    return common === undefined ? [] : [[key, common] as const];
  });
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}
