import { describe, expect, test } from 'vitest';
import type { Manifest } from '../../../../playground/kubernetes/api/kube-object.ts';
import type { ReadTree } from '../../../../playground/kubernetes/flux/build.ts';
import { applyFailureOf, lateReconciliation } from '../../../../src/adapters/flux/secret-consumers.ts';
import { readWorkload } from '../../../../src/adapters/workloads/workload.ts';
import { WorkloadIndex } from '../../../../src/adapters/workloads/workload-index.ts';
import { Namespace, ResourceName } from '../../../../src/core/names/names.ts';
import type { Workload, WorkloadName } from '../../../../src/core/ports/workloads.ts';
import { call, codeOf, manifest, name, startCluster, type TestCluster, until } from '../cluster.ts';

const url = 'https://git.example.org/robin/home-ops.git';

const source: Manifest = {
  apiVersion: 'source.toolkit.fluxcd.io/v1',
  kind: 'GitRepository',
  metadata: { name: 'home-ops', namespace: 'media' },
  spec: { interval: '1h', url, ref: { branch: 'main' } },
};

function kustomization(spec: object = {}): Manifest {
  return {
    apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
    kind: 'Kustomization',
    metadata: { name: 'apps', namespace: 'media' },
    spec: {
      interval: '1h',
      path: './apps',
      prune: true,
      sourceRef: { kind: 'GitRepository', name: 'home-ops' },
      postBuild: { substituteFrom: [{ kind: 'Secret', name: 'jellyfin' }] },
      ...spec,
    },
  };
}

function helmRelease(spec: object = {}): Manifest {
  return {
    apiVersion: 'helm.toolkit.fluxcd.io/v2',
    kind: 'HelmRelease',
    metadata: { name: 'jellyfin', namespace: 'media' },
    spec: { interval: '1h0m0s', valuesFrom: [{ kind: 'Secret', name: 'jellyfin' }], ...spec },
  };
}

const trees: ReadTree = async () => ({
  commit: 'a'.repeat(40),
  files: new Map([
    [
      'apps/word.yaml',
      'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: word, namespace: media}\ndata: {word: "${API_KEY}"}\n',
    ],
  ]),
});

const watched = { metadata: { labels: { 'reconcile.fluxcd.io/watch': 'Enabled' } } };

/** An ExternalSecret whose Secret has the variable API_KEY, and the object that uses it. */
async function start(user: Manifest, template: object = {}): Promise<TestCluster> {
  const data = [{ secretKey: 'API_KEY', remoteRef: { key: 'kv/data/media/jellyfin', property: 'api-key' } }];
  const cluster = await startCluster({
    objects: [source, manifest('media/jellyfin', { data, target: { template } }), user],
    standIn: { trees },
  });
  await until(
    () => cluster.standIn.object(user.kind, 'media', user.metadata.name ?? '')?.status !== undefined,
    'Flux',
  );
  return cluster;
}

function usersOf({ adapter }: TestCluster): readonly Workload[] {
  return adapter.workloads.workloadsUsing(Namespace.parse('media'), ResourceName.parse('jellyfin'));
}

async function rotate({ vault, adapter }: TestCluster, value: string): Promise<void> {
  vault.write('media/jellyfin', { 'api-key': value });
  const ticket = await adapter.secretSync.forceSync(name('media/jellyfin'), `sync-${value}`, call());
  expect(await adapter.secretSync.awaitSync(ticket, call())).toMatchObject({ state: 'live' });
}

const apps: WorkloadName = { kind: 'Kustomization', ...name('media/apps') };
const release: WorkloadName = { kind: 'HelmRelease', ...name('media/jellyfin') };

describe('a Kustomization that substitutes values from a Secret', () => {
  const word = ({ standIn }: TestCluster): unknown =>
    standIn.object('ConfigMap', 'media', 'word')?.data?.['word'];

  test('uses the Secret, and has the new value once it has handled the request', async () => {
    const cluster = await start(kustomization());
    await until(() => word(cluster) === 'one', 'the first value');
    await until(() => usersOf(cluster).length === 1, 'the cache');
    expect(usersOf(cluster)).toMatchObject([
      { ...apps, uses: ['substituteFrom'], restartedBy: { who: 'bot' } },
    ]);
    await rotate(cluster, 'two');
    expect(word(cluster)).toBe('one');
    const ticket = await cluster.adapter.workloads.restart(apps, 'op-1', call());
    expect(await cluster.adapter.workloads.awaitRollout(ticket, call())).toEqual({
      state: 'ready',
      replicas: 0,
    });
    expect(word(cluster)).toBe('two');
    await until(() => usersOf(cluster)[0]?.restartMark === 'op-1', 'the cache to have the answer');
  });

  test('also has the new value once it has handled someone else’s later request', async () => {
    const annotations = { 'reconcile.fluxcd.io/requestedAt': 'by hand' };
    const cluster = await start(kustomization());
    const ticket = await cluster.adapter.workloads.restart(apps, 'op-1', call());
    const later = { ...kustomization(), metadata: { name: 'apps', namespace: 'media', annotations } };
    cluster.standIn.put(later);
    expect(await cluster.adapter.workloads.awaitRollout(ticket, call())).toMatchObject({ state: 'ready' });
  });

  test('reports why it could not be applied without quoting Flux', async () => {
    const cluster = await start(kustomization());
    cluster.standIn.put(
      kustomization({
        postBuild: {
          substituteFrom: [
            { kind: 'Secret', name: 'jellyfin' },
            { kind: 'Secret', name: 'gone' },
          ],
        },
      }),
    );
    const ticket = await cluster.adapter.workloads.restart(apps, 'op-1', call());
    expect(await cluster.adapter.workloads.awaitRollout(ticket, call())).toEqual({
      state: 'failed',
      reason: { code: 'reconcile-failed', message: 'variable substitution failed' },
    });
  });

  test('is unverifiable if suspended, although it would report Ready=True', async () => {
    const cluster = await start(kustomization());
    cluster.standIn.put(kustomization({ suspend: true }));
    const ticket = await cluster.adapter.workloads.restart(apps, 'op-1', call());
    const reason = { code: 'suspended' };
    expect(await cluster.adapter.workloads.awaitRollout(ticket, call())).toMatchObject({
      state: 'failed',
      reason,
    });
    await until(() => usersOf(cluster)[0]?.restartedBy.who === 'no', 'the cache');
    expect(usersOf(cluster)).toMatchObject([{ restartedBy: { who: 'no', reason } }]);
  });
});

describe('a HelmRelease that reads values from a Secret', () => {
  test('is up to date when its values have changed and it is Ready', async () => {
    const cluster = await start(helmRelease(), watched);
    await until(() => usersOf(cluster)[0]?.appliedAt !== undefined, 'the first release');
    expect(usersOf(cluster)).toMatchObject([
      { ...release, uses: ['valuesFrom'], restartedBy: { who: 'flux' } },
    ]);
    const ticket = await cluster.adapter.workloads.watchRollout(release, call());
    expect(await cluster.adapter.workloads.awaitRollout(ticket, call(200))).toEqual({
      state: 'late',
      ready: 0,
      wanted: 0,
      progress: { code: 'not-reconciled-yet' },
    });
    await rotate(cluster, 'two');
    expect(await cluster.adapter.workloads.awaitRollout(ticket, call())).toMatchObject({ state: 'ready' });
  });

  test('is not updated by a change of its interval', async () => {
    const cluster = await start(helmRelease(), watched);
    await until(() => usersOf(cluster)[0]?.appliedAt !== undefined, 'the first release');
    const ticket = await cluster.adapter.workloads.watchRollout(release, call());
    cluster.standIn.put(helmRelease({ interval: '2h' }));
    await until(() => cluster.standIn.settled(), 'Flux');
    expect(await cluster.adapter.workloads.awaitRollout(ticket, call(200))).toMatchObject({ state: 'late' });
  });

  test.each([
    ['UpgradeFailed', 'failed'],
    ['RollbackSucceeded', 'failed'],
    ['DependencyNotReady', 'late'],
  ])('with %s and no new attempt, ends the wait as %s', (reason, state) => {
    const ready = { status: 'False', reason, message: '' } as const;
    expect(lateReconciliation({ suspended: false, isHandled: false, ready }).state).toBe(state);
    expect(applyFailureOf({ suspended: false, isHandled: false, ready }) !== undefined).toBe(
      state === 'failed',
    );
  });

  test('reports a ValuesError as the cause, and recovers with the next value', async () => {
    const valuesFrom = [{ kind: 'Secret', name: 'jellyfin', valuesKey: 'API_KEY', targetPath: 'key' }];
    const cluster = await start(helmRelease({ valuesFrom }), watched);
    await until(() => usersOf(cluster)[0]?.appliedAt !== undefined, 'the first release');
    const ticket = await cluster.adapter.workloads.watchRollout(release, call());
    await rotate(cluster, 'two,three');
    await until(() => usersOf(cluster)[0]?.hasValuesError === true, 'the error');
    expect(await cluster.adapter.workloads.awaitRollout(ticket, call(200))).toMatchObject({
      progress: { code: 'values-error' },
    });
    await rotate(cluster, 'four');
    expect(await cluster.adapter.workloads.awaitRollout(ticket, call())).toMatchObject({ state: 'ready' });
  });

  test('uses only the keys that it references', async () => {
    const valuesFrom = [
      { kind: 'Secret', name: 'jellyfin' },
      { kind: 'Secret', name: 'jellyfin', valuesKey: 'password', targetPath: 'auth.password' },
      { kind: 'Secret', name: 'jellyfin', valuesKey: 'token', targetPath: 'token', literal: true },
    ];
    const cluster = await start(helmRelease({ valuesFrom }));
    await until(() => usersOf(cluster).length === 1, 'the cache');
    expect(usersOf(cluster)[0]?.references).toEqual([
      { use: 'valuesFrom', keys: ['values.yaml'] },
      { use: 'valuesFrom', keys: ['password'], isParsed: true },
      { use: 'valuesFrom', keys: ['token'] },
    ]);
    expect(cluster.adapter.secretSync.externalSecret(name('media/jellyfin'))?.isPlain).toBe(true);
  });

  test('is left to Flux, which waits for its interval if the Secret lacks the watch label', async () => {
    const cluster = await start(helmRelease());
    await until(() => usersOf(cluster).length === 1, 'the cache');
    const reason = { code: 'upgraded-at-interval', interval: '1h' };
    expect(usersOf(cluster)).toMatchObject([{ restartedBy: { who: 'no', reason } }]);
    expect(await codeOf(cluster.adapter.workloads.restart(release, 'op-1', call()))).toBe(
      'kubernetes-unexpected',
    );
  });
});

const metadata = { namespace: 'media', name: 'a', uid: 'u', resourceVersion: '1' };

test.each([
  ['an upgrade', 30, '2026-12-01T12:00:00.000Z'],
  ['a look at an interval, though nothing was to be changed', 300, '2026-12-01T15:54:00.000Z'],
])('a HelmRelease has the Secret values as of %s', (_, minutes, since) => {
  const now = Date.parse('2026-12-01T12:00:00Z') + minutes * 60_000;
  const marks = { annotationsOf: () => ({}), watchedByFlux: () => false };
  const index = new WorkloadIndex(marks, { now: () => now });
  const conditions = [{ type: 'Ready', status: 'True' }];
  const history = [{ lastDeployed: '2026-12-01T12:00:00.000Z' }];
  const release = helmRelease();
  index.put(readWorkload('HelmRelease', { ...release, metadata, status: { conditions, history } }));
  const [found] = index.using(Namespace.parse('media'), ResourceName.parse('jellyfin'));
  expect(found?.appliedAt).toBe(since);
});

describe('user-supplied content in these objects', () => {
  test('is bounded: names, their number, the digest and the interval', () => {
    const secrets = [
      { kind: 'Secret', name: 'NOT a name' },
      { kind: 'ConfigMap', name: 'other' },
      ...Array.from({ length: 100 }, (_, index) => ({ kind: 'Secret', name: `s${index}` })),
    ];
    const { references, flux } = readWorkload('HelmRelease', {
      metadata,
      spec: { interval: '1h'.repeat(5_000), valuesFrom: secrets },
      status: { lastAttemptedConfigDigest: `sha256:${'a'.repeat(10_000)}`, history: 'no list' },
    });
    expect(references.slice(0, 2).map(({ secret }) => secret)).toEqual(['s0', 's1']);
    expect(references.length).toBe(100);
    const valuesFrom = [...secrets, { kind: 'Secret', name: 'one-more' }];
    expect(() => readWorkload('HelmRelease', { metadata, spec: { valuesFrom } })).toThrow(/valuesFrom/);
    expect(flux).toMatchObject({ values: undefined, interval: undefined, succeededAt: undefined });
  });
});
