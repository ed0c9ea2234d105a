import { expect, test } from 'vitest';
import { isSelectedFile, matchesSegments } from '../../../src/core/directory-filter.ts';

test.each([
  ['secret.yaml', undefined, true],
  ['README.md', undefined, false],
  ['db/secret.yaml', undefined, false],
  ['db/secret.yaml', { recurse: true }, true],
  ['db/secret.yaml', { recurse: true, include: '*.yaml' }, true],
  ['db/secret.yml', { recurse: true, include: '*.yaml' }, false],
  ['db/secret.yml', { recurse: true, include: '{*.yaml,db/*.{yml,json}}' }, true],
  ['db/secret.yaml', { recurse: true, include: '*.yaml', exclude: 'db/*' }, false],
  ['app-1.yaml', { recurse: false, include: 'ap?-[0-9].yaml' }, true],
  ['app-1.yaml', { recurse: false, include: 'app-[!0-9].yaml' }, false],
])('%s with the filter %j is selected: %s', (path, filter, isSelected) => {
  expect(isSelectedFile(path, filter)).toBe(isSelected);
});

test.each(['*a'.repeat(500), '{a,b}'.repeat(200)])(
  'a pattern that is costly to match selects nothing',
  (include) => {
    expect(isSelectedFile(`${'a'.repeat(200)}.yaml`, { recurse: false, include })).toBe(false);
  },
);

test('a generator’s wildcard stays within one directory level', () => {
  const paths = ['apps', 'apps/web', 'apps/web/base'];
  expect(paths.filter((path) => matchesSegments('apps/*', path))).toEqual(['apps/web']);
});
