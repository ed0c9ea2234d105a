/** Matches the wildcard patterns that grants and freezes use. */

/**
 * Whether `outer` matches everything that `inner` matches. Both are patterns as in `matchesPattern`. The answer is
 * conservative: it is never true if `inner` matches more, but it is false for a few patterns that are in fact
 * covered.
 */
export function coversPattern(outer: string, inner: string): boolean {
  const outers = tokensOf(outer);
  const inners = tokensOf(inner);
  // Dynamic programming over the tokens of `inner`, from last to first. Each row says whether each suffix of `outer`
  // covers the rest of `inner`.
  let after = rowFor(outers, undefined, undefined);
  for (const token of inners.toReversed()) after = rowFor(outers, token, after);
  return after[0] === true;
}

type Token = { readonly kind: 'any' | 'within' } | { readonly kind: 'character'; readonly character: string };

function tokensOf(pattern: string): readonly Token[] {
  return pattern.split(/(\*\*|\*)/).flatMap((part): readonly Token[] => {
    if (part === '**') return [{ kind: 'any' }];
    if (part === '*') return [{ kind: 'within' }];
    return Array.from(part, (character): Token => ({ kind: 'character', character }));
  });
}

function rowFor(
  outers: readonly Token[],
  inner: Token | undefined,
  after: readonly boolean[] | undefined,
): readonly boolean[] {
  const row: boolean[] = [];
  row[outers.length] = inner === undefined;
  for (let at = outers.length - 1; at >= 0; at -= 1) {
    const outer = outers[at] as Token;
    if (outer.kind === 'character') {
      row[at] = inner !== undefined && isSame(outer, inner) && after?.[at + 1] === true;
    } else {
      row[at] =
        row[at + 1] === true || (inner !== undefined && absorbs(outer, inner) && after?.[at] === true);
    }
  }
  return row;
}

function isSame(outer: Token & { kind: 'character' }, inner: Token): boolean {
  return inner.kind === 'character' && inner.character === outer.character;
}

function absorbs({ kind }: Token, inner: Token): boolean {
  if (kind === 'any') return true;
  return inner.kind === 'within' || (inner.kind === 'character' && inner.character !== '/');
}

/**
 * In a pattern `*` matches any characters but `/`, and `**` any at all.
 * Threat: characters with a meaning in regular expressions; all of them are escaped.
 */
export function matchesPattern(pattern: string, text: string): boolean {
  return compilePattern(pattern).test(text);
}

export function compilePattern(pattern: string): RegExp {
  const source = pattern
    .split(/(\*\*|\*)/)
    .map((part) =>
      part === '**' ? '.*' : part === '*' ? '[^/]*' : part.replace(/[.+?^${}()|[\]\\]/g, '\\$&'),
    )
    .join('');
  return new RegExp(`^${source}$`, 'u');
}
