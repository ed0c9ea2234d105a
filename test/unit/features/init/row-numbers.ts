/** Returns what a person would type to tick the rows of the review list whose labels match. */
export function rowNumbers(output: string, label: RegExp): string {
  return [...output.matchAll(/^ *(\d+) \[[ x]\] (.*)/gm)]
    .filter(([, , text = '']) => label.test(text))
    .map(([, number]) => number)
    .join(' ');
}
