/** Matches file paths against the glob patterns with which Argo CD selects files and directories. */

/**
 * The most patterns that the `{a,b}` alternatives of one glob may expand to. A glob with more matches nothing. This
 * bounds the work, because globs come from objects in the cluster.
 */
const maxAlternatives = 256;

/**
 * Whether Argo CD reads a file when an Application's source is a plain directory of manifests. `path` is relative to
 * that directory. In `include` and `exclude`, `*` also matches slashes.
 */
export function isSelectedFile(
  path: string,
  filter: { readonly recurse: boolean; readonly include?: string; readonly exclude?: string } | undefined,
): boolean {
  const { recurse = false, include = '', exclude = '' } = filter ?? {};
  if (!/\.(?:ya?ml|json|jsonnet)$/.test(path) || (!recurse && path.includes('/'))) return false;
  return !matchesGlob(exclude, path) && matchesGlob(include || '*', path);
}

/** Matches like Go's `path.Match`, which a Git directory generator uses: `*` stays within one path segment. */
export function matchesSegments(pattern: string, path: string): boolean {
  const [patterns, segments] = [pattern.split('/'), path.split('/')];
  return (
    patterns.length === segments.length &&
    patterns.every((each, index) => matchesWildcards(each, segments[index] ?? ''))
  );
}

/** Whether a path matches a glob in which `*` also matches slashes, and `{a,b}` lists alternatives. */
export function matchesGlob(pattern: string, path: string): boolean {
  return expandBraces(pattern).some((each) => matchesWildcards(each, path));
}

/** Expands `{a,b}.yaml` to `a.yaml` and `b.yaml`, innermost braces first. */
function expandBraces(pattern: string): readonly string[] {
  let patterns = [pattern];
  while (patterns.some((each) => innermostBraces.test(each))) {
    patterns = patterns.flatMap((each) => {
      const [, before = '', choices, after = ''] = innermostBraces.exec(each) ?? [];
      return choices === undefined ? [each] : choices.split(',').map((one) => `${before}${one}${after}`);
    });
    if (patterns.length > maxAlternatives) return [];
  }
  return patterns;
}

const innermostBraces = /^(.*)\{([^{}]*)\}(.*)$/s;

/**
 * Whether the text matches a pattern with `*`, `?` and `[a-z]`. After each token of the pattern, it keeps all
 * positions in the text that a match could have reached, so it never has to backtrack.
 */
function matchesWildcards(pattern: string, text: string): boolean {
  let positions = [0];
  for (const [token] of pattern.matchAll(/\[[^\]]+\]|\\.|./gs)) {
    const [first] = positions;
    if (first === undefined) return false;
    positions =
      token === '*'
        ? Array.from({ length: text.length - first + 1 }, (_, index) => first + index)
        : positions.filter((at) => at < text.length && accepts(token, text.charAt(at))).map((at) => at + 1);
  }
  return positions.includes(text.length);
}

function accepts(token: string, character: string): boolean {
  if (token === '?') return true;
  if (token.length <= 2) return token.at(-1) === character;
  const isNegated = /^\[[!^]/.test(token);
  const ranges = [...token.slice(isNegated ? 2 : 1, -1).matchAll(/(.)(?:-(.))?/gs)];
  return isNegated !== ranges.some(([, from = '', to = from]) => character >= from && character <= to);
}
