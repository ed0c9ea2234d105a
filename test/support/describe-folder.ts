/** Lets the test files of a folder share one worker, and so whatever is slow to set up. */

import { globSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { describe } from 'vitest';

/** Call it from the folder's `all.test.ts`. Each other file becomes a suite, which `-t NAME` selects. */
export function describeFolder(folder: string): void {
  const files = globSync('*.test.ts', { cwd: folder, exclude: ['all.test.ts'] });
  describe.each(files.toSorted())('%s', async (file) => {
    await import(pathToFileURL(join(folder, file)).href);
  });
}
