/** Small helpers for plain strings. */

/** Picks the word form that agrees with an amount: `plural(2, 'is', 'are')` is `are`. */
export function plural(amount: number, one: string, several: string): string {
  return amount > 1 ? several : one;
}

/** Formats an amount with its noun: `1 ExternalSecret`, `2 ExternalSecrets`. */
export function count(amount: number, noun: string): string {
  return `${amount} ${noun}${amount === 1 ? '' : 's'}`;
}

/** Lists names for use in a sentence: `a, b and c`. */
export function listInProse(names: readonly string[]): string {
  return new Intl.ListFormat('en-GB').format(names);
}

/** Lists up to two names (`a and b`), and counts them if there are more (`5 workloads`). */
export function nameOrCount(names: readonly string[], noun: string): string {
  const different = [...new Set(names)];
  return different.length > 2 ? count(different.length, noun) : different.join(' and ');
}

/**
 * Puts quotes around a name that could be read as part of the sentence, such as `session`. Names such as `api-key`
 * and `media/jellyfin` don't need them, and neither does `password`, which means the same either way. A name that
 * looks like a Slack user ID is quoted too, so that it doesn't become a mention.
 */
export function quoteIfWord(name: string): string {
  return /^(?:[A-Za-z]+|[UW][A-Z0-9]{7,20})$/.test(name) && name !== 'password' ? `“${name}”` : name;
}

/** Like `nameOrCount`, for the keys of a secret: `api-key and “session”`, `5 values`. */
export function nameKeys(names: readonly string[], noun = 'value'): string {
  return nameOrCount(names.map(quoteIfWord), noun);
}

/** Lists all the given keys: `api-key, “session”`. */
export function listKeys(names: readonly string[]): string {
  return names.map(quoteIfWord).join(', ');
}

const maxListedKeys = 10;

/** Shortens a list that is stored. It keeps one key more than `listSomeKeys` shows, as the sign that there are more. */
export function keepSomeKeys(names: readonly string[]): string[] {
  return names.slice(0, maxListedKeys + 1);
}

/** Lists up to ten keys, followed by `and more` if there are others. */
export function listSomeKeys(names: readonly string[]): string {
  return `${listKeys(names.slice(0, maxListedKeys))}${names.length > maxListedKeys ? ' and more' : ''}`;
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

/** A string literal of a Go template. */
export const templateLiteral = /"[^"]*"|`[^`]*`/g;

/** The names that an action may read: its fields (`.name`), and its string literals, as in `index . "api-key"`. */
export function namesInAction(action: string): readonly string[] {
  const texts = (action.match(templateLiteral) ?? []).map((text) => text.slice(1, -1));
  const fields = action.replace(templateLiteral, '').match(/(?<![\w)\]])\.[A-Za-z_]\w*/g) ?? [];
  return [...texts, ...fields.map((field) => field.slice(1))];
}

/** Spells `rootPassword`, `root-password` and `root.password` as `ROOT_PASSWORD`. */
export function upperSnakeCase(name: string): string {
  return name
    .replace(/([a-z0-9])([A-Z])/g, '$1_$2')
    .replace(/[._-]+/g, '_')
    .toUpperCase();
}

/** Compares by code units. Names are ASCII, and localeCompare is many times slower for thousands of them. */
export function compareNames(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}

/** Shortens a text to `maxLength` characters, with an ellipsis. It never splits a character. */
export function truncate(text: string, maxLength: number): string {
  const characters = Array.from(text);
  return characters.length > maxLength ? `${characters.slice(0, maxLength - 1).join('')}…` : text;
}

/** Returns `a, b and 3 more`. */
export function listUpTo(names: readonly string[], max: number): string {
  const more = names.length - max;
  return `${names.slice(0, max).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}
