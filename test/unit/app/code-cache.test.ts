import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { compileBundle } from '../../../src/app/code-cache.ts';

/** Writes a bundle that writes `text` to the file `output`. */
function writeBundle(directory: string, text: string): string {
  const file = join(directory, 'main.js');
  const body = `require('node:fs').writeFileSync(directory + '/output', '${text}')`;
  writeFileSync(file, `(function (require, directory) { ${body} })`);
  return file;
}

test('uses a code cache only for the bundle that it was written for', () => {
  const directory = mkdtempSync(join(tmpdir(), 'chatelaine-code-cache-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const first = compileBundle(writeBundle(directory, 'old'));
  first.run();
  writeFileSync(first.cacheFile, first.script.createCachedData());
  expect(compileBundle(writeBundle(directory, 'old')).script.cachedDataRejected).toBe(false);

  compileBundle(writeBundle(directory, 'new')).run();
  expect(readFileSync(join(directory, 'output'), 'utf8')).toBe('new');
});
