import { join } from 'node:path';
import { expect, test } from 'vitest';
import { trackPackagedFiles } from '../../../../src/interfaces/terminal/packaged-files.ts';

const root = join(import.meta.dirname, '../../../..');

test('lists each mentioned file once, with its absolute path', () => {
  const files = trackPackagedFiles(root);
  files.collect('See docs/rotation.md#restarts, or \u001B[1mmanifests/vault/setup.sh\u001B[0m.');
  files.collect('See docs/rotation.md.');
  expect(files.footnote().match(/(?<=^ {2}).+/gm)).toEqual([
    join(root, 'docs/rotation.md'),
    join(root, 'manifests/vault/setup.sh'),
  ]);
  files.collect('See docs/rotation.md.');
  expect(files.footnote()).toBe('');
});

test.each(['Rotated docs/wiki', 'https://example.org/docs/rotation.md', 'docs/../package.json'])(
  'adds no note to "%s"',
  (text) => {
    const files = trackPackagedFiles(root);
    files.collect(text);
    expect(files.footnote()).toBe('');
  },
);
