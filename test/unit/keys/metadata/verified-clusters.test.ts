import { expect, test } from 'vitest';
import { isActiveUserVerified } from '../../../../src/changes/holders/active-user.ts';
import { newestVersion } from '../../../../src/changes/holders/newest-value.ts';
import { clusterDigest } from '../../../../src/core/cluster-digest.ts';
import { readSwitchRecord } from '../../../../src/keys/metadata/user-pairs.ts';
import { withVerifiedClusters } from '../../../../src/keys/metadata/verified-clusters.ts';

const both = ['staging', 'production'];

/** A path at v3, as a bot in production sees it. */
function vaultWith(stored, { clusters = both, readers = both, unreachable = [] } = {}) {
  const custom = { ...stored };
  const vault = {
    metadata: async () => ({ currentVersion: 3, versions: [], updatedTime: '', custom }),
    annotate: async (_path, patch) => void Object.assign(custom, patch),
  };
  return withVerifiedClusters(vault, {
    clusters,
    home: 'production',
    cluster: { health: () => ({ ready: true, unreachable }) },
    secretSync: { readersOf: () => readers.map((cluster) => ({ namespace: `${cluster}:media` })) },
  });
}

async function verifiedClusters(vault) {
  const { isProven, isProvenIn } = newestVersion('media/app', await vault.metadata('media/app'));
  return both.filter((cluster) => isProven || isProvenIn?.(`${cluster}:media`));
}

const verified = { 'chatelaine-proven': 'v3' };
const stamp = (version, clusters) => ({
  'chatelaine-proven-clusters': `v${version}|${clusterDigest(clusters)}`,
});

test.each([
  ['for these clusters holds in all of them', stamp(3, both), {}, both],
  ['for other clusters holds nowhere', stamp(3, ['staging', 'edge']), {}, []],
  ['from a bot with one cluster holds only there', {}, {}, ['production']],
  ['from a bot with one cluster, after a rollback, holds only there', stamp(2, both), {}, ['production']],
  [
    'from a bot with one cluster is complete if no other reads the path',
    {},
    { readers: ['production'] },
    both,
  ],
  [
    'is not complete if an unreachable cluster may read the path',
    {},
    { readers: ['production'], unreachable: ['staging'] },
    ['production'],
  ],
])('a verification record %s', async (_, more, scope, expected) => {
  expect(await verifiedClusters(vaultWith({ ...verified, ...more }, scope))).toEqual(expected);
});

test('a user pair counts as verified only after it was verified in these clusters', async () => {
  const login = { 'chatelaine-login': 'b|r1|2026-01-01T00:00:00Z|2026-01-01T00:00:00Z|proven' };
  const vault = vaultWith(login);
  const isVerified = async () =>
    isActiveUserVerified({
      active: { key: 'b' },
      record: readSwitchRecord(await vault.metadata('media/app')),
    });
  expect(await isVerified()).toBe(false);
  await vault.annotate('media/app', login);
  expect(await isVerified()).toBe(true);
});
