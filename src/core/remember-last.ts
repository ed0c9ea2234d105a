/** Saves work on the texts that thousands of objects in a row have in common. */

/** Wraps a pure function, so that it only runs if the text differs from the previous one. */
export function rememberLast<Result>(compute: (text: string) => Result): (text: string) => Result {
  let last: { readonly text: string; readonly result: Result } | undefined;
  return (text) => {
    if (last?.text !== text) last = { text, result: compute(text) };
    return last.result;
  };
}
