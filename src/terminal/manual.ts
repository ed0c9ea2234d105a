/** Reads the docs and manifests of the package or the image, for `chatelaine docs`. */

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, relative, sep } from 'node:path';

/** A page that was merged away stays as a pointer, because installed bots refer to it. Lists leave it out. */
const stubStart = 'Moved to [';

/** These anchors keep old links working in a browser, and are only noise in a terminal. */
const formerHeadings = /<a id="[\w-]+"><\/a>/g;

/**
 * Returns the text of a file, or the files of a directory. Undefined if there is neither.
 * Threat: the image has no shell, and this prints the bot's tokens for `../var/run/secrets/…`. So a name is only
 * compared with the packaged files, and never opened.
 */
export function readManual(packageRoot: string, typed = 'docs'): string | undefined {
  const files = ['docs', 'manifests'].flatMap((folder) => listTextFiles(packageRoot, folder));
  const name = typed.replace(/#.*|\/$/, '');
  const spellings = [name, `docs/${name}`, `docs/${name}.md`, portable(relative(packageRoot, name))];
  const file = spellings.find((each) => files.includes(each));
  const read = (path: string): string => readFileSync(join(packageRoot, path), 'utf8');
  if (file !== undefined) return read(file).replaceAll(formerHeadings, '');
  const inside = files
    .filter((each) => spellings.some((folder) => each.startsWith(`${folder}/`)))
    .filter((each) => !read(each).startsWith(stubStart));
  return inside.length === 0 ? undefined : `${inside.toSorted().join('\n')}\n`;
}

function listTextFiles(packageRoot: string, folder: string): readonly string[] {
  if (!existsSync(join(packageRoot, folder))) return [];
  return readdirSync(join(packageRoot, folder), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => portable(relative(packageRoot, join(parentPath, name))))
    .filter((path) => !path.startsWith('docs/images/'));
}

function portable(path: string): string {
  return path.replaceAll(sep, '/');
}
