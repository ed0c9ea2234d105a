/** The readings of a word if several clusters have a secret of one name. */

import { expect, test } from 'vitest';
import { readingsOf } from '../../../../src/engine/permissions/name-readings.ts';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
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
