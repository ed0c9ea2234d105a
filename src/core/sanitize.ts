/** Makes untrusted text safe to use in a card, a header or a command line. */

/**
 * The quotation marks that the command-line tokenizer accepts. Phones and non-English keyboards produce the curly and
 * angled ones.
 */
export const doubleQuotes = '"“”„‟«»';

/**
 * Quotes a word so that the tokenizer reads it back as one argument, whatever it contains.
 * Threat: free text, such as the reason that a user gives for a request, injects additional arguments.
 */
export function quoteWord(word: string): string {
  if (/^[\p{L}\p{N}][^\s\u200b\\]*$/u.test(word)) return word;
  if (/^--?[\p{L}\p{N}-]*$/u.test(word)) return word;
  return `"${word.replace(new RegExp(`[\\\\${doubleQuotes}]`, 'gu'), '\\$&')}"`;
}

/**
 * Makes another program's text safe for one line of a card: control characters, invisible characters and line
 * breaks become one space, backticks become apostrophes, and text beyond `maxLength` is cut with an ellipsis.
 * Threat: a message that forges lines, hides what follows it, or poses as one of the bot's commands.
 */
export function oneLine(text: string, maxLength = 300): string {
  const line = text
    .replace(/[^\x20-\x7e\u00a1-\u00ac\u00ae-\u017f]+/gu, ' ')
    .replace(/ {2,}/g, ' ')
    .replaceAll('`', "'")
    .trim();
  return line.length > maxLength ? `${line.slice(0, maxLength - 1)}…` : line;
}

/** Makes text safe for a header. Threat: a name with a line break that adds a header. */
export function headerSafe(text: string): string {
  return text.replace(/[^\w.:@-]+/g, '_').slice(0, 64);
}

/**
 * Makes user input safe to echo: control and invisible characters become escapes, and the text is cut to
 * `maxLength` characters.
 * Threat: hostile arguments that forge lines or disguise their content.
 */
export function quote(text: string, maxLength = 40): string {
  const visible = text.replace(/[^\x20-\x7e\u00a1-\u00ac\u00ae-\u017f]/gu, (character) => {
    const point = character.codePointAt(0) ?? 0;
    return `\\u{${point.toString(16)}}`;
  });
  return visible.length > maxLength ? `“${visible.slice(0, maxLength - 1)}…”` : `“${visible}”`;
}

/**
 * Control and formatting characters. Threat: text from the cluster, Vault or the requester could move the cursor,
 * recolour earlier output, forge lines or reverse the reading direction.
 */
const unsafeCharacters = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Cs}]/gu;

/** Replaces unsafe characters with a dot. */
export function sanitise(line: string): string {
  return line.replace(unsafeCharacters, '·');
}

/** Escapes the unsafe characters that `JSON.stringify` lets through. The parsed data stays the same. */
export function sanitiseJson(json: string): string {
  const escapeUnit = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return json.replace(unsafeCharacters, (found) =>
    found === '\n' ? found : found.replace(/./gs, escapeUnit),
  );
}
