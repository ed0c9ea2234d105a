import { expect, test } from 'vitest';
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
