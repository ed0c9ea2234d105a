import { expect, test } from 'vitest';
import { findVersionLimit } from '../../../../src/core/ports/version-limit.ts';

const estimate = { maxVersions: 7, maxVersionsIs: 'minimum' } as const;
const exactly = (maxVersions: number) => ({ maxVersions, maxVersionsIs: 'exact' });

/** The first node is active. One without a version doesn't respond. */
const nodes = (product, ...versions) =>
  versions.map((version, index) => ({
    product,
    version,
    state: version === undefined ? 'unreachable' : index === 0 ? 'active' : 'standby',
  }));

test.each([
  ['OpenBao 2.4.0', nodes('openbao', '2.4.0', '2.4.0'), 500],
  ['OpenBao 2.6.5', nodes('openbao', '2.6.5'), 500],
  ['OpenBao 2.7.2', nodes('openbao', '2.7.2'), 500],
  ['OpenBao 2.7.3', nodes('openbao', '2.7.3'), 2],
  ['OpenBao 2.10.0', nodes('openbao', '2.10.0'), 2],
  ['OpenBao 2.6.6, whose rule is unknown', nodes('openbao', '2.6.6'), 2],
  ['an upgraded standby', nodes('openbao', '2.7.2', '2.7.3'), 2],
  ['an OpenBao node that doesn’t respond', nodes('openbao', '2.7.2', undefined), 2],
  ['only a standby', nodes('openbao', '2.7.2', '2.7.2').slice(1), 2],
  ['a version that isn’t a number', nodes('openbao', 'main'), 2],
  ['an unknown product', nodes(undefined, '2.0.1'), 2],
  ['no node', [], 2],
  ['Vault', nodes('hashicorp', '2.7.3', undefined), 500],
  ['a standby of Vault', nodes('hashicorp', '2.0.1', '2.0.1').slice(1), 500],
])('with %s, limits of 2 for the path and 500 for the mount', async (_, seen, limit) => {
  expect(await findVersionLimit({ ...estimate, ownMaxVersions: 2 }, 500, async () => seen)).toEqual(
    exactly(limit),
  );
});

test.each([
  [undefined, 3, exactly(3)],
  [undefined, 0, exactly(10)],
  [undefined, undefined, estimate],
  [5, 3, exactly(5)],
  [5, 0, exactly(5)],
])('the release doesn’t matter if the path has %s and the mount %s', async (ownMaxVersions, mount, limit) => {
  const unread = () => Promise.reject(new Error('the nodes were read'));
  expect(await findVersionLimit({ ...estimate, ownMaxVersions }, mount, unread)).toEqual(limit);
});

test.each([
  ['2.7.2', estimate],
  ['2.7.3', exactly(2)],
])('on %s, with a mount whose limit can’t be read', async (version, limit) => {
  const seen = async () => nodes('openbao', version);
  expect(await findVersionLimit({ ...estimate, ownMaxVersions: 2 }, undefined, seen)).toEqual(limit);
});
