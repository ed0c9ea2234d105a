/* A reason covers only the changes, commands and releases that it names. */
import { expect, test } from 'vitest';
import { readProjectFile } from '../../support/releases.ts';
import { describeChange, differencesOf } from './differences.ts';
import { explain } from './explain.ts';
import { reasons } from './reasons.ts';

const sequence = { number: 1, world: 'flux', steps: [{ line: 'secret set shop/web' }] };

const differences = differencesOf(
  sequence,
  [{ exitCode: 0, result: {}, deletions: [] }],
  [{ exitCode: 3, result: { doubt: 'untested' }, deletions: [{ name: 'shop/web v1' }] }],
);

const [exitCode, doubt, deletion] = [
  'exitCode: 0 → 3',
  'result.doubt: (none) → untested',
  'deletions[]: (none) → entry',
];

const forEverything = { kind: 'failed', why: '', until: '0.10.0', history: /./, changes: /./ };

test.each([
  ['everything', {}, []],
  ['one change', { changes: /^exitCode/ }, [doubt, deletion]],
  ['another command', { history: /secret rotate/ }, [exitCode, doubt, deletion]],
  ['this release', { until: '0.4.0' }, []],
  ['an older release', { until: '0.3.0' }, [exitCode, doubt, deletion]],
  ['additions', { kind: 'only-adds' }, [exitCode, deletion]],
])('a reason for %s leaves the rest unexplained', (_name, reason, expected) => {
  const { unexplained } = explain(differences, [{ ...forEverything, ...reason }], '0.4.0');
  expect(unexplained.flatMap(({ changes }) => changes.map(describeChange))).toEqual(expected);
});

test('the changelog lists every exception', () => {
  const changelog = readProjectFile('CHANGELOG.md').replaceAll(/\s+/g, ' ');
  const unlisted = reasons.filter(
    (each) => each.kind === 'listed-exception' && !changelog.includes(each.changelog),
  );
  expect(unlisted).toEqual([]);
});
