/* A reason covers only the changes, commands and releases that it names. */
import { expect, test } from 'vitest';
import { newestRelease, readProjectFile } from '../../support/releases.ts';
import { describeChange, differencesOf } from './differences.ts';
import { explain } from './explain.ts';
import { reasons } from './reasons.ts';

const sequence = { name: '1', world: 'flux', steps: [{ line: 'secret set shop/web' }] };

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

const forEverything = { kind: 'failed', why: '', until: '0.10.0', history: /./, changes: /./, entries: /^/ };

test.each([
  ['everything', {}, []],
  ['one change', { changes: /^exitCode/ }, [doubt, deletion]],
  ['another command', { history: /secret rotate/ }, [exitCode, doubt, deletion]],
  ['this release', { until: '0.4.0' }, []],
  ['an older release', { until: '0.3.0' }, [exitCode, doubt, deletion]],
  ['no entry', { entries: undefined }, [deletion]],
  ['one entry', { entries: /shop\/web v1/ }, [exitCode, doubt]],
  ['a cause that is there', { cause: /^result\.doubt/ }, []],
  ['another cause', { cause: /^result\.outcome/ }, [exitCode, doubt, deletion]],
  ['additions', { kind: 'only-adds' }, [exitCode, deletion]],
])('a reason for %s leaves the rest unexplained', (_name, reason, expected) => {
  const { unexplained } = explain(differences, [{ ...forEverything, ...reason }], '0.4.0');
  expect(unexplained.flatMap(({ changes }) => changes.map(describeChange))).toEqual(expected);
});

const leaked = 'secret leaked media/plex --confirm';
const set = 'secret set media/plex claim-token --from-file -';
const deleting = (name) => ({ deletions: [{ name, kind: 'deleted' }] });

test.each([
  [
    'a deletion that is lost after a revocation',
    [leaked, 'secret revoked media/plex claim-token', set],
    deleting('media/plex v1'),
    { deletions: [] },
  ],
  [
    'a new deletion of another path',
    ['secret leaked shop --confirm'],
    { deletions: [] },
    deleting('shop/billing v1'),
  ],
  [
    'an exit code next to an override',
    ['secret rotate shop/mail SMTP_PASSWORD'],
    { exitCode: 3 },
    { exitCode: 0 },
  ],
])('no recorded reason hides %s', (_name, lines, before, after) => {
  const steps = lines.map((line) => ({ line }));
  const [earlier, later] = [before, after].map((last) => [...lines.slice(1).map(() => ({})), last]);
  const found = differencesOf({ ...sequence, steps }, earlier, later);
  expect(explain(found, reasons, '0.4.0').unexplained).toHaveLength(1);
});

test('no reason applies to a release that is yet to come', () => {
  const { version } = newestRelease().read('about');
  expect(reasons.filter(({ until }) => until.localeCompare(version, 'en', { numeric: true }) > 0)).toEqual(
    [],
  );
});

test('the changelog lists every exception', () => {
  const changelog = readProjectFile('CHANGELOG.md').replaceAll(/\s+/g, ' ');
  const unlisted = reasons.filter(
    (each) => each.kind === 'listed-exception' && !changelog.includes(each.changelog),
  );
  expect(unlisted).toEqual([]);
});
