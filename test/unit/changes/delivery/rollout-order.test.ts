import { expect, test } from 'vitest';
import { checkRolloutOrder } from '../../../../src/changes/checks/delivery-checks.ts';
import { deliverInOrder, splitByCluster } from '../../../../src/changes/delivery/rollout-order.ts';

const clusters = ['staging', 'production'];

function planOf(staging: string, more: object = {}) {
  const readers = [
    { namespace: 'production:media', name: 'jellyfin', state: 'waiting' },
    {
      namespace: 'staging:media',
      name: 'jellyfin',
      state: staging,
      reason: { code: 'stored-text', text: 'no policy' },
    },
  ];
  return { readers, databaseUsers: [], consumers: [], clusters, ...more };
}

/** Returns the clusters that were delivered to, and a `save` for each time the journal was saved. */
async function run(state: object, options: object = {}) {
  const events: string[] = [];
  const context = {
    state,
    fleet: { clusters },
    view: {},
    permissions: { allows: () => true },
    save: async () => events.push('save'),
    update: () => undefined,
    ...options,
  };
  await deliverInOrder(splitByCluster(context as never), async (stage) => {
    events.push(stage.state.readers.map(({ namespace }) => namespace.split(':')[0]).join('+'));
  });
  return events;
}

const inTurn = ['staging', 'save', 'production'];

test.each([
  ['follows staging, whose result is saved first', planOf('live'), {}, inTurn],
  ['waits if staging failed', planOf('failed'), {}, ['staging']],
  ['waits if nothing in staging got the value', planOf('skipped'), {}, ['staging']],
  ['goes on if the user named it', planOf('skipped'), { view: { only: 'production' } }, inTurn],
  [
    'goes on if the user has no grant for staging',
    planOf('skipped'),
    { permissions: { allows: () => false } },
    inTurn,
  ],
  [
    'gets an operator’s password at once',
    planOf('failed', { databaseUsers: [{}] }),
    {},
    ['production+staging'],
  ],
  [
    'gets any other password at once',
    planOf('failed', { ignoresRolloutOrder: true }),
    {},
    ['production+staging'],
  ],
])('production %s', async (_, state, options, expected) => {
  expect(await run(state, options)).toEqual(expected);
});

test('a write is refused if staging can’t be synced, unless the user named production', () => {
  const check = (delivery: object, { view = {}, isVisible = true } = {}) =>
    checkRolloutOrder(
      { source: { type: 'kv' }, recipients: {}, delivery } as never,
      { view, permissions: { allows: () => isVisible } } as never,
    );
  const refusal = { code: 'earlier-cluster-blocked', first: 'staging', later: 'production' };
  expect(check(planOf('skipped'))).toMatchObject({
    ...refusal,
    blocked: { reader: 'staging:media/jellyfin' },
  });
  expect(check(planOf('skipped'), { isVisible: false })).toEqual(refusal);
  expect(check(planOf('skipped'), { view: { only: 'production' } })).toBeUndefined();
  expect(check(planOf('waiting'))).toBeUndefined();
  expect(check(planOf('skipped', { clusters: clusters.toReversed() }))).toBeUndefined();
});
