/** Replaces text with the semantics of Go regular expressions. */

import { RE2JS } from 're2js';

/** Longer patterns are treated as invalid. The limit is far above the length of any hand-written pattern. */
const maxPatternLength = 1_000;

/**
 * Replaces matches in ASCII text the way Go's `regexp.ReplaceAllString` does. Returns undefined if the pattern
 * doesn't compile. JavaScript's own `replace` differs: it also replaces an empty match right after another match,
 * doesn't support `${1}`, and doesn't read `$1x` as a group named `1x`. RE2 runs in linear time for any pattern.
 */
export function replaceAllAsGo(text: string, source: string, replacement: string): string | undefined {
  const pattern = compile(source);
  if (pattern === undefined) return undefined;
  const matcher = pattern.matcher(text);
  const namedGroups: Readonly<Record<string, number>> = pattern.namedGroups();
  const groupNamed = (name: string): string => {
    const index = /^(?:0|[1-9]\d{0,7})$/.test(name) ? Number(name) : namedGroups[name];
    return index === undefined || index > matcher.groupCount() ? '' : (matcher.group(index) ?? '');
  };
  let result = '';
  let lastEnd = 0;
  for (let from = 0; from <= text.length && matcher.find(from);) {
    const [start, end] = [matcher.start(), matcher.end()];
    result += text.slice(lastEnd, start);
    if (end > lastEnd || start === 0) result += expand(replacement, groupNamed);
    lastEnd = end;
    from = Math.max(end, from + 1);
  }
  return result + text.slice(lastEnd);
}

function compile(source: string): RE2JS | undefined {
  try {
    return source.length > maxPatternLength ? undefined : RE2JS.compile(source);
  } catch {
    return undefined;
  }
}

/** Expands `$1`, `${1}`, `$name`, `${name}` and `$$`. Any other `$` is kept, and a missing group expands to nothing. */
function expand(replacement: string, groupNamed: (name: string) => string): string {
  return replacement.replace(
    /\$(?:(\$)|\{([\p{L}\p{Nd}_]+)\}|([\p{L}\p{Nd}_]+))/gu,
    (_, dollar: string | undefined, inBraces: string | undefined, bare: string | undefined) =>
      dollar ?? groupNamed(inBraces ?? bare ?? ''),
  );
}
