import { expect, test } from 'vitest';
import { findLostVersion } from '../../../../src/workflows/lost-data/versions.ts';

const seen = ['a', 'b'].map((path) => ({ mount: 'kv', path, version: 2, at: 2_000 }));
const time = (seconds: number) => new Date(seconds * 1000).toISOString();

/** A path with versions that were written at these seconds. */
const written = (...times: number[]) => ({
  currentVersion: times.length,
  createdTime: time(times[0]),
  versions: times.map((each, index) => ({ version: index + 1, createdTime: time(each) })),
});

const same = written(1, 2);

test.each([
  ['the same versions', same, same, true, false],
  ['a newer version', written(1, 2, 3), same, true, false],
  ['a version that max_versions dropped', { ...written(1, 2, 3), versions: [] }, same, true, false],
  ['one deleted path', undefined, same, true, false],
  ['one path that was deleted and written again', written(5), same, true, false],
  ['deleted paths that nothing reads', undefined, undefined, false, false],
  ['a lower version', written(1), same, true, true],
  ['a write after a restore', written(1, 5), same, true, true],
  ['an emptied mount', undefined, undefined, true, true],
  ['a mount that was filled again', written(5), written(5), true, true],
])('%s', (_what, a, b, isInUse, isLost) => {
  const readings = [a, b].map((metadata, index) => ({ ...seen[index], metadata }));
  expect(findLostVersion(seen, readings, () => isInUse)).toBe(isLost ? seen[0] : undefined);
});
