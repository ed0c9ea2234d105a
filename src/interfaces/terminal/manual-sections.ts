/** Finds the sections of the manual that have a word in their heading. */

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
  const stems = typed.trim().split(/\s+/).map(stemOf);
  const [best, ...others] = pages
    .flatMap(sectionsOf)
    .filter(({ heading }) => stems.every((each) => stemsIn(heading).includes(each)))
    .toSorted(
      (a, b) =>
        Number(b.path === recipesPage) - Number(a.path === recipesPage) ||
        a.level - b.level ||
        a.heading.length - b.heading.length,
    );
  if (best === undefined) return undefined;
  const width = Math.max(...others.map(({ path }) => path.length));
  const rows = others.map(({ path, heading }) => `${path.padEnd(width)}  ${heading}\n`);
  return `${best.text.trimEnd()}\n\nFrom ${best.path}.${rows.length === 0 ? '' : ' See also:'}\n${rows.join('')}`;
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
function stemsIn(heading: string): readonly string[] {
  return [...(heading.match(/\w[\w-]*/g) ?? []), ...(heading.match(/\w+/g) ?? [])].map(stemOf);
}

/** Makes `upgrade`, `upgrades` and `Upgrading` equal. */
function stemOf(word: string): string {
  return word
    .toLowerCase()
    .replace(/(?<=\w{3})(?<!s)s$/, '')
    .replace(/(?<=\w{3})(?:ing|ed|e)$/, '');
}
