/** Splits a secret's name into the parts that recur in its Vault path and its file name. */

export interface Named {
  readonly namespace: string;
  readonly name: string;
}

/** The examples are for the name `shelf-mail-secret`. A part that the name doesn't have is empty. */
export interface NameParts extends Named {
  /** `shelf-mail` */
  readonly stem: string;
  /** `shelf` */
  readonly app: string;
  /** `mail` */
  readonly purpose: string;
  /** `mail-secret` */
  readonly rest: string;
}

export type Part = keyof NameParts;

/** The app is the longest prefix of the name for which `isApp` is true, or else the stem. */
export function splitName({ namespace, name }: Named, isApp: (prefix: string) => boolean): NameParts {
  const stem = name.replace(/-(?:(?:external-?)?secrets?|es|env|creds|credentials)$/, '');
  const words = name.split('-');
  const app = words.map((_, at) => words.slice(0, words.length - at).join('-')).find(isApp) ?? stem;
  return {
    namespace,
    name,
    stem,
    app,
    purpose: stem.slice(app.length + 1),
    rest: name.slice(app.length + 1),
  };
}

/** Returns a pattern for each of these parts that occurs in the text as whole words, and then the text itself. */
export function patternsOf(text: string, parts: NameParts, wanted: readonly Part[]): readonly string[] {
  const words = `-${text.replace(/[._]/g, '-')}-`;
  const patterns = wanted.flatMap((part) => {
    const value = parts[part];
    const at = value === '' ? -1 : words.indexOf(`-${value.replaceAll('.', '-')}-`);
    if (at < 0 || !text.startsWith(value, at)) return [];
    return `${text.slice(0, at)}{${part}}${text.slice(at + value.length)}`;
  });
  return [...patterns, text];
}

/** Fills in a pattern. A path segment that consists of an empty part is left out. Undefined if another part is empty. */
export function fillParts(pattern: string, parts: NameParts): string | undefined {
  const valueOf = (placeholder: string): string => parts[placeholder.slice(1, -1) as Part] ?? '';
  const kept = pattern
    .split('/')
    .filter((segment) => !/^\{\w+\}$/.test(segment) || valueOf(segment) !== '')
    .join('/');
  const placeholders = /\{\w+\}/g;
  const isComplete = (kept.match(placeholders) ?? []).every((each) => valueOf(each) !== '');
  return isComplete ? kept.replace(placeholders, valueOf) : undefined;
}
