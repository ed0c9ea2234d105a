import { expect, test } from 'vitest';
import { commands } from '../../../../commands/index.ts';
import { completeNames } from '../../../../src/interfaces/terminal/completion/names.ts';
import { openHarness } from '../../../support/harness.ts';

const call = { signal: new AbortController().signal, requestId: 'test' };

test.each([
  ['secret rotate media/je', ['media/jellyfin']],
  ['secret remove --dry-run media/je', ['media/jellyfin']],
  ['secret status -n me', ['media']],
  ['secret status --namespace=me', ['media']],
  ['secret status -n media je', ['jellyfin']],
  ['secret rotate sonarr -n media to', ['token']],
  ['secret freeze secu', ['security', 'security/dex']],
  ['secret status media/sonarr ', []],
  ['secret rotate --reason me', []],
  ['vault unseal ', []],
])('completes "%s"', async (line, names) => {
  expect(await completeNames(openHarness().dispatcher, line.split(' '), call)).toEqual(names);
});

test('leaves out a name that a shell would interpret', async () => {
  const choices = async () =>
    ['a b', '$HOME', '--confirm', 'plain'].map((value) => ({ value, label: value }));
  expect(await completeNames({ commands, choices }, ['secret', 'rotate', 'a/b', ''], call)).toEqual([
    'plain',
  ]);
});
