/** Finds the sections of the manual that have a word in their heading or their text. */

export interface Page {
  readonly path: string;
  readonly text: string;
}

interface Section {
  readonly path: string;
  readonly level: number;
  readonly heading: string;
  /** Includes the heading and the subsections. */
  readonly text: string;
}

/** Its sections say how to do something, so they come before those that explain it. */
const recipesPage = 'docs/recipes.md';

/** Returns the best section, followed by a list of the other matches. Undefined if no heading has all the typed words. */
export function searchHeadings(pages: readonly Page[], typed: string): string | undefined {
  const [best, ...others] = pages
    .flatMap(sectionsOf)
    .filter(({ heading }) => hasWords(heading, typed))
    .toSorted(
      (a, b) =>
        Number(b.path === recipesPage) - Number(a.path === recipesPage) ||
        a.level - b.level ||
        a.heading.length - b.heading.length,
    );
  if (best === undefined) return undefined;
  return `${best.text.trimEnd()}\n\nFrom ${best.path}.${others.length === 0 ? '' : ' See also:'}\n${listOf(others)}`;
}

/** Lists the sections that have all the typed words before their first subsection. Undefined if there are none. */
export function searchText(pages: readonly Page[], typed: string): string | undefined {
  const found = pages.flatMap(sectionsOf).filter(({ text }) => hasWords(text.replace(/\n##.*/s, ''), typed));
  return found.length === 0 ? undefined : `No heading matches, but these sections do:\n${listOf(found)}`;
}

function hasWords(text: string, typed: string): boolean {
  const stems = stemsIn(text);
  return typed
    .trim()
    .split(/\s+/)
    .every((word) => stems.includes(stemOf(word)));
}

function listOf(sections: readonly Section[]): string {
  const width = Math.max(...sections.map(({ path }) => path.length));
  return sections.map(({ path, heading }) => `${path.padEnd(width)}  ${heading}\n`).join('');
}

function sectionsOf({ path, text }: Page): readonly Section[] {
  // A code block is matched whole, so that its comments aren't taken for headings.
  const headings = [...text.matchAll(/^ *```[\s\S]*?^ *```|^(#+) (.+)/gm)].flatMap(
    ({ 1: marks, 2: heading = '', index }) =>
      marks === undefined ? [] : { level: marks.length, heading, index },
  );
  return headings.map(({ level, heading, index }) => {
    const next = headings.find((each) => each.index > index && each.level <= level);
    return { path, level, heading, text: text.slice(index, next?.index) };
  });
}

/** A word with hyphens counts both whole and in parts. */
function stemsIn(text: string): readonly string[] {
  return [...(text.match(/\w[\w-]*/g) ?? []), ...(text.match(/\w+/g) ?? [])].map(stemOf);
}

/** Makes `upgrade`, `upgrades` and `Upgrading` equal. */
function stemOf(word: string): string {
  return word
    .toLowerCase()
    .replace(/(?<=\w{3})(?<!s)s$/, '')
    .replace(/(?<=\w{3})(?:ing|ed|e)$/, '');
}
