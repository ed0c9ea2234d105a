import { expect, test } from 'vitest';
import { findOutdated } from '../../../../src/changes/apps/outdated.ts';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { pod } from '../../../support/pods.ts';

test.each([
  ['env', 1],
  ['volume', 0],
])('an app that has older database credentials through %s is listed %i times', async (use, count) => {
  const reader = externalSecret('shop/app', [], {
    dynamicRoles: [{ mount: 'database', role: 'shop' }],
    refreshTime: '2030-01-02T00:00:00Z',
  });
  const pods = [pod({ createdAt: Date.parse('2030-01-01T00:00:00Z') })];
  const consumer = { reader, workload: workload('shop/app', { uses: [use] }), pods };
  expect(await findOutdated({}, [consumer], { paths: [], roles: [] })).toHaveLength(count);
});

test.each([
  [undefined, 1],
  ['continuously', 0],
])(
  'an app that mounts an older password of a static role, with the reading %s, is listed %i times',
  async (reading, count) => {
    const role = { mount: 'database', name: 'shop' };
    const reader = externalSecret('shop/app', [], {
      staticRoles: [role],
      refreshTime: '2030-01-02T00:00:05Z',
    });
    const pods = [pod({ createdAt: Date.parse('2030-01-01T00:00:00Z') })];
    const consumer = { reader, workload: workload('shop/app', { uses: ['volume'], reading }), pods };
    const roles = [{ role, readers: [reader], status: { lastRotation: '2030-01-02T00:00:00Z' } }];
    expect(await findOutdated({}, [consumer], { paths: [], roles })).toHaveLength(count);
  },
);
