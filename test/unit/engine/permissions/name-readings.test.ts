/** The readings of a word if several clusters have a secret of one name. */

import { expect, test } from 'vitest';
import { rotate } from '../../../../commands/secret/rotate.ts';
import { sameNameError } from '../../../../src/engine/permissions/name-errors.ts';
import { readingsOf } from '../../../../src/engine/permissions/name-readings.ts';
import { withResolvedNames } from '../../../../src/interfaces/dispatcher/resolve-names.ts';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { layoutOfOne } from '../../../support/fleet-of-one.ts';
import { admin } from '../../../support/harness.ts';

function viewWithShopIn(clusters) {
  const secrets = ['staging', 'production'].map((cluster) => ({
    ...externalSecret('media/app', [`${cluster}/app`]),
    namespace: `${cluster}:media`,
  }));
  return {
    vault: { mount: 'kv' },
    permissions: { allows: () => true },
    secretSync: { externalSecrets: () => secrets },
    workloads: {
      workloadsUsing: (namespace) =>
        clusters.some((each) => namespace.startsWith(each)) ? [{ ...workload('media/shop'), namespace }] : [],
    },
  };
}

test.each([
  ['shop', ['staging', 'production'], ['media/app']],
  ['shop', ['staging'], ['media/app', 'staging:media/app']],
  ['staging:shop', ['staging'], ['staging:media/app']],
])('%s, with that workload in %j, means %j', (word, clusters, names) => {
  expect(readingsOf([viewWithShopIn(clusters)], admin, word, 'secret').map(({ name }) => name)).toEqual(
    names,
  );
});

test.each([
  [['media/one'], 'media/two'],
  [['media/one', 'media/two'], 'ambiguous-secret'],
])('a path’s readers %j, whose namesakes read another path, aren’t chosen', async (namesakes, expected) => {
  const inCluster = (cluster, name) => ({
    ...externalSecret(name, [`${cluster}/db#password`]),
    namespace: `${cluster}:media`,
  });
  const secrets = [
    ...['media/one', 'media/two'].map((name) => inCluster('staging', name)),
    ...namesakes.map((name) => inCluster('production', name)),
  ];
  const view = {
    ...viewWithShopIn([]),
    secretSync: { externalSecrets: () => secrets },
    cluster: { health: () => ({ ready: true }) },
  };
  const home = { fleet: { ...layoutOfOne, viewOf: () => view } };
  const rawArgs = { target: 'kv/staging/db', properties: ['password'] };
  const run = async ({ target }) => {
    if (target === rawArgs.target) throw sameNameError(target, ['media/one', 'media/two']);
    return { target };
  };
  const outcome = await withResolvedNames(home, { command: rotate, rawArgs, actor: admin }, run).then(
    ({ target }) => target,
    ({ code }) => code,
  );
  expect(outcome).toBe(expected);
});
