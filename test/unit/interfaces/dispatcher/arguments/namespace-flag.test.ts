import { expect, test } from 'vitest';
import { commands } from '../../../../../commands/index.ts';
import { applyNamespaceFlag } from '../../../../../src/interfaces/dispatcher/arguments/namespace-flag.ts';

const apply = (line: string) => applyNamespaceFlag(commands, line.split(' '));

test.each([
  ['secret ls -n media', 'secret ls media'],
  ['-n media secret status sonarr', 'secret status media/sonarr'],
  ['secret status media/sonarr --namespace=media', 'secret status media/sonarr'],
  ['secret rotate --reason old sonarr token -n media', 'secret rotate --reason old media/sonarr token'],
  ['secret rotate a,staging:b, c -n media', 'secret rotate media/a,staging:media/b, media/c'],
  ['secret leaked a b -n media', 'secret leaked media/a media/b'],
  ['secret freeze --reason x -n media', 'secret freeze media --reason x'],
  ['secret rotate -n media --confirm', 'secret rotate --confirm'],
  ['secret leaked -n media --confirm', 'secret leaked --confirm'],
  ['secret freeze --reason -n media', 'secret freeze --reason -n media'],
  ['secret rotate a -- -n media', 'secret rotate a -- -n media'],
])('%s means %s', (typed, meant) => {
  expect(apply(typed)).toEqual({ words: meant.split(' ') });
});

test.each([
  ['secret rotate home/plex -n media', 'in that namespace'],
  ['secret rotate a home/plex -n media', 'in that namespace'],
  ['secret leaked  -n media', 'in that namespace'],
  ['secret leaked , -n media', 'in that namespace'],
  ['secret freeze  -n media', 'in that namespace'],
  ['secret rotate * -n media', 'a pattern'],
  ['secret leaked @U024BE7LH -n media', 'a user'],
  ['secret thaw -n', 'one namespace'],
  ['secret rotate a -n --dry-run', 'one namespace'],
  ['secret rotate a -n *', 'one namespace'],
  ['secret list -n a -n b', 'one namespace'],
  ['vault status -n media', 'doesn’t take'],
])('%s is refused', (typed, problem) => {
  expect(apply(typed)).toEqual({ problem: expect.stringContaining(problem) });
});
