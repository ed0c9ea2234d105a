/** Small string helpers for messages. */

/** Picks the word form that agrees with an amount: `plural(2, 'is', 'are')` is `are`. */
export function plural(amount: number, one: string, several: string): string {
  return amount > 1 ? several : one;
}

/** Formats an amount with its noun: `1 ExternalSecret`, `2 ExternalSecrets`. */
export function count(amount: number, noun: string): string {
  return `${amount} ${noun}${amount === 1 ? '' : 's'}`;
}

/** Lists up to two names (`a and b`), and counts them if there are more (`5 workloads`). */
export function nameOrCount(names: readonly string[], noun: string): string {
  const different = [...new Set(names)];
  return different.length > 2 ? count(different.length, noun) : different.join(' and ');
}

/** Longer input can't be a typo, so it is not compared. */
const maxTypedLength = 200;

/** The name most similar to what was typed, if it is at most a typo or two away. */
export function closestMatch(typed: string, names: readonly string[]): string | undefined {
  if (typed.length > maxTypedLength) return undefined;
  const maxDistance = typed.length < 6 ? 1 : 2;
  return names
    .filter((name) => Math.abs(name.length - typed.length) <= maxDistance)
    .map((name) => ({ name, distance: editDistance(name, typed) }))
    .filter(({ distance }) => distance <= maxDistance)
    .toSorted((a, b) => a.distance - b.distance)[0]?.name;
}

/** Levenshtein distance, one row at a time. */
function editDistance(a: string, b: string): number {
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

/**
 * The quotation marks that the command-line tokenizer accepts. Phones and non-English keyboards produce the curly and
 * angled ones.
 */
export const doubleQuotes = '"“”„‟«»';

/**
 * Quotes a word so that the tokenizer reads it back as one argument, whatever it contains.
 * Threat: a reason that injects additional arguments.
 */
export function quoteWord(word: string): string {
  if (/^[\p{L}\p{N}][^\s\u200b\\]*$/u.test(word)) return word;
  if (/^--?[\p{L}\p{N}-]*$/u.test(word)) return word;
  return `"${word.replace(new RegExp(`[\\\\${doubleQuotes}]`, 'gu'), '\\$&')}"`;
}

/**
 * Removes leading and trailing slashes in linear time. The pattern `/\/+$/` would restart at each slash of a long
 * run.
 */
export function trimSlashes(text: string): string {
  let start = 0;
  while (text[start] === '/') start += 1;
  return trimEndSlashes(text.slice(start));
}

export function trimEndSlashes(text: string): string {
  let end = text.length;
  while (text[end - 1] === '/') end -= 1;
  return text.slice(0, end);
}

/** The actions (`{{ … }}`) of a Go template. Takes linear time even if many are opened and none is closed. */
export function templateActions(template: string): readonly string[] {
  const actions: string[] = [];
  let start = template.indexOf('{{');
  while (start >= 0) {
    const end = template.indexOf('}}', start + 2);
    if (end < 0) break;
    actions.push(template.slice(start, end + 2));
    start = template.indexOf('{{', end + 2);
  }
  return actions;
}

/**
 * Makes another program's text safe for one line of a card: control characters, invisible characters and line
 * breaks become one space, and text beyond `maxLength` is cut with a visible mark.
 * Threat: a message that forges lines, or hides what follows it.
 */
export function oneLine(text: string, maxLength = 300): string {
  const line = text
    .replace(/[^\x20-\x7e\u00a1-\u00ac\u00ae-\u017f]+/gu, ' ')
    .replace(/ {2,}/g, ' ')
    .trim();
  return line.length > maxLength ? `${line.slice(0, maxLength - 1)}…` : line;
}

/** Makes text safe for a header. Threat: a name with a line break that adds a header. */
export function headerSafe(text: string): string {
  return text.replace(/[^\w.:@-]+/g, '_').slice(0, 64);
}

/**
 * Makes user input safe to echo: control and invisible characters become escapes, and the text is cut to 40
 * characters.
 * Threat: hostile arguments that forge lines or disguise their content.
 */
export function quote(text: string): string {
  const visible = text.replace(/[^\x20-\x7e\u00a1-\u00ac\u00ae-\u017f]/gu, (character) => {
    const point = character.codePointAt(0) ?? 0;
    return `\\u{${point.toString(16)}}`;
  });
  return visible.length > 40 ? `“${visible.slice(0, 39)}…”` : `“${visible}”`;
}
