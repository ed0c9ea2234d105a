import { expect, test } from 'vitest';
import { readWorkload } from '../../../../src/adapters/workloads/workload.ts';
import { WorkloadIndex } from '../../../../src/adapters/workloads/workload-index.ts';
import { stepsOfDelivery } from '../../../../src/changes/delivery/plan-steps.ts';

const viewer = {
  view: {},
  permissions: { allows: () => true },
  secretSync: { externalSecret: () => undefined },
};

const namespaces = ['staging:media', 'production:media'];

const workload = (namespace: string, name: string, more: object) => ({
  kind: 'Deployment',
  namespace,
  name,
  uses: ['env'],
  readers: [`${namespace}/redis`],
  ...more,
});

test.for([
  ['in turn', undefined, ['restart', 'skip']],
  ['at once', true, ['skip', 'skip']],
])('a server that can’t restart holds the clients of its turn: %s', ([, ignoresRolloutOrder, actions]) => {
  const stuck = { by: 'nobody', state: 'skipped', outdated: true, reason: { code: 'paused' } };
  const delivery = {
    target: 'media/redis',
    ignoresRolloutOrder,
    readers: namespaces.map((namespace) => ({ namespace, name: 'redis', state: 'waiting' })),
    databaseUsers: [],
    consumers: [
      workload('production:media', 'redis', { ...stuck, isServer: true }),
      ...namespaces.map((each) => workload(each, 'web', { by: 'bot', state: 'waiting', needsServer: true })),
    ],
  };
  const clients = stepsOfDelivery(delivery, viewer).filter(({ name }) => name.endsWith('/web'));
  expect(clients.map(({ action }) => action)).toEqual(actions);
});

test.for([
  ['app:latest', 'Always', true],
  ['app:2', 'Always', true],
  ['registry.example:5000/app', undefined, true],
  ['app:2', undefined, false],
  ['app:latest', 'IfNotPresent', false],
  ['app:latest@sha256:abc', 'Always', false],
])(
  'a restart of %s with the pull policy %s may start a new release: %s',
  ([image, imagePullPolicy, isFloating]) => {
    const containers = [{ image, imagePullPolicy, envFrom: [{ secretRef: { name: 'web' } }] }];
    const metadata = { name: 'web', namespace: 'media', uid: 'uid', resourceVersion: '1' };
    const index = new WorkloadIndex({});
    index.put(readWorkload('Deployment', { metadata, spec: { template: { spec: { containers } } } }));
    const delivery = {
      target: 'media/web',
      readers: [{ namespace: 'media', name: 'redis', state: 'waiting' }],
      databaseUsers: [],
      consumers: [workload('media', 'web', { by: 'bot', state: 'waiting', secrets: ['web'] })],
    };
    const steps = stepsOfDelivery(delivery, {
      ...viewer,
      workloads: { workloadsUsing: index.using.bind(index) },
    });
    expect(steps.find(({ action }) => action === 'restart')?.message).toBe(
      isFloating ? `it pulls ${image} again, which may be a new release` : undefined,
    );
  },
);
