import { expect, test } from 'vitest';
import { findStalled } from '../../../../src/changes/apps/stalled.ts';
import { surveyApps } from '../../../../src/changes/apps/survey.ts';
import { findUnmet } from '../../../../src/changes/apps/unmet.ts';
import { externalSecret, FakeCluster } from '../../../support/fake-cluster.ts';
import { container, pod } from '../../../support/pods.ts';

const made = externalSecret('apps/web', ['apps/web#token']);

function mounting(secret: string, more = {}, keys?: string[]) {
  const references = [{ secret, keys, readAt: 'always' }];
  return container({ runningSince: undefined, references, ...more });
}

/** `owner` is null for a pod that no watched workload owns. */
async function find(
  waiting,
  {
    namespace = 'apps',
    owner = { kind: 'Deployment', name: 'web' },
    seconds = 60,
    others = [],
    mayRead = true,
  } = {},
) {
  const requires = waiting.references.map(({ secret }) => ({ secret, keys: [] }));
  const pods = [
    pod({ name: 'web-1', owner, createdAt: 0, isReady: false, containers: [waiting] }),
    ...others,
  ];
  const cluster = Object.assign(new FakeCluster(), {
    unreadyWorkloads: () => (owner ? [{ ...owner, namespace, requires, isDown: others.length === 0 }] : []),
    pods: async (scope) => (scope.namespace === namespace ? pods : []),
  });
  cluster.add(made);
  const clock = { now: () => seconds * 1000 };
  const context = {
    secretSync: cluster,
    workloads: cluster,
    clock,
    call: { signal: new AbortController().signal },
  };
  const survey = await surveyApps(context, { secrets: [made], includes: () => mayRead }, 'all');
  const unmet = findUnmet(context, survey, () => undefined);
  return findStalled(context, survey, () => undefined, unmet);
}

test('a workload without a ready pod may be waiting for a mounted Secret that nothing makes', async () => {
  expect(await find(mounting('certificates'))).toMatchObject([
    { workload: { name: 'web' }, reason: { code: 'mount-pending', secret: 'certificates' } },
  ]);
});

test('an unused Secret with a similar name is only a guess', async () => {
  expect(await find(mounting(`${made.targetSecret}-secret`))).toMatchObject([
    { readers: [made], reason: { code: 'secret-misnamed', isGuess: true } },
  ]);
});

test('a volume may be waiting for a key of a Secret that exists', async () => {
  expect(await find(mounting(made.targetSecret, {}, ['token']))).toMatchObject([
    { reason: { code: 'mount-pending', keys: ['token'] } },
  ]);
});

test('a namespace without an ExternalSecret is covered', async () => {
  const lacks = { secret: 'shop', key: undefined };
  expect(await find(mounting('shop', { lacks }), { namespace: 'other' })).toMatchObject([
    { workload: { namespace: 'other' }, reason: { code: 'secret-awaited' } },
  ]);
});

test('a pod that no watched workload owns counts at once if it is stuck on a key', async () => {
  const lacks = { secret: made.targetSecret, key: 'other' };
  expect(await find(mounting(made.targetSecret, { lacks }), { owner: null, seconds: 1 })).toMatchObject([
    { workload: { kind: 'Pod', name: 'web-1' }, reason: { code: 'key-not-delivered', keys: ['other'] } },
  ]);
});

const serving = pod({ owner: { kind: 'Deployment', name: 'web' } });

test.each([
  ['has only just been created', mounting('shop'), { seconds: 10 }],
  ['is beside a ready one', mounting('shop'), { others: [serving] }],
  ['fails to pull its image', mounting('shop', { startError: 'image-pull' }), {}],
  ['mounts the whole of a Secret that was synced', mounting(made.targetSecret), {}],
  ['is in a namespace that the user may not read', mounting('shop'), { namespace: 'other', mayRead: false }],
  ['already has a to-do item', mounting('shop', { lacks: { secret: 'shop' } }), {}],
])('a pod raises no doubt if it %s', async (_, waiting, options) => {
  expect(await find(waiting, options)).toEqual([]);
});
