/** Tells a user where the installed package keeps the docs and manifests that the output referred to. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';

/** Matches a relative path. No segment can start with a dot, so the path stays inside the package. */
const reference = /(?<![\w/.-])(?:docs|manifests)(?:\/[\w-]+(?:\.\w+)*)+/g;

export interface PackagedFiles {
  /** Remembers the package's files that the text refers to. */
  readonly collect: (text: string) => void;
  /** Returns a note with their absolute paths, or an empty string if there are none. Each is only noted once. */
  readonly footnote: () => string;
}

export function trackPackagedFiles(packageRoot: string): PackagedFiles {
  const found = new Set<string>();
  const noted = new Set<string>();
  return {
    collect(text: string): void {
      for (const [name] of stripVTControlCharacters(text).matchAll(reference)) {
        const path = join(packageRoot, name);
        if (existsSync(path)) found.add(path);
      }
    },
    footnote(): string {
      const lines = [...found]
        .filter((path) => !noted.has(path))
        .map((path) => `  ${path}\n`)
        .join('');
      for (const path of found) noted.add(path);
      return lines === '' ? '' : `\nTo read these, run chatelaine docs FILE:\n${lines}`;
    },
  };
}
