import { describe, expect, test } from 'vitest';
import { retryOnConflict } from '../../../../../src/changes/delivery/steps/sync.ts';
import { retryWhileUnavailable } from '../../../../../src/core/async/retry.ts';
import { systemClock } from '../../../../../src/core/clock.ts';
import type { WorkloadName } from '../../../../../src/core/ports/workloads.ts';
import { timeoutSignal } from '../../../../support/fast-clock.ts';
import { reasonSaying } from '../../../../support/reasons.ts';
import { call, codeOf, name, startCluster, type TestCluster, until } from '../../cluster.ts';

const web: WorkloadName = { kind: 'Rollout', ...name('media/web') };
const secret = name('media/jellyfin');

function template(image = 'app:1', secretName = 'jellyfin') {
  const containers = [{ name: 'app', image, envFrom: [{ secretRef: { name: secretName } }] }];
  return { metadata: { labels: { app: 'web' } }, spec: { containers } };
}

function rollout(spec: object = { template: template() }) {
  return {
    apiVersion: 'argoproj.io/v1alpha1',
    kind: 'Rollout',
    metadata: { name: 'web', namespace: 'media' },
    spec: {
      replicas: 2,
      selector: { matchLabels: { app: 'web' } },
      strategy: { canary: { steps: [{ setWeight: 50 }, { pause: {} }] } },
      ...spec,
    },
  };
}

function deployment(replicas: number, annotations = {}, pod = template()) {
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'web', namespace: 'media', annotations },
    spec: { replicas, selector: { matchLabels: { app: 'web' } }, template: pod },
  };
}

const referring = rollout({ workloadRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' } });

const users = ({ adapter }: TestCluster) => adapter.workloads.workloadsUsing(secret.namespace, secret.name);
const podIds = ({ standIn }: TestCluster) =>
  standIn.objects('Pod', 'media').map(({ metadata }) => metadata.uid);
const stored = ({ standIn }: TestCluster) => standIn.object('Rollout', 'media', 'web');
const holders = async ({ adapter }: TestCluster) =>
  (await adapter.workloads.otherHolders({ secrets: [{ ...secret, keys: undefined }] }, call())).map(
    ({ kind }) => kind,
  );

/** Retries as a delivery does, because the controller may update the status at the same moment. */
function requestRestart({ adapter: { workloads } }: TestCluster, mark: string) {
  return retryWhileUnavailable(
    systemClock,
    call(),
    () => workloads.restart(web, mark, call()),
    retryOnConflict,
  );
}

async function restart(cluster: TestCluster, mark: string, timeoutMs = 10_000) {
  const baseline = await requestRestart(cluster, mark);
  return cluster.adapter.workloads.awaitRollout(baseline, {
    ...call(),
    signal: timeoutSignal(timeoutMs),
  });
}

test('restarts a Rollout once per request, and leaves its template unchanged', async () => {
  const cluster = await startCluster({ objects: [rollout()] });
  const before = podIds(cluster);
  expect(users(cluster)).toMatchObject([{ kind: 'Rollout', restartedBy: { who: 'bot' }, replicas: 2 }]);
  expect(await holders(cluster)).toEqual([]);

  expect(await restart(cluster, 'op-1')).toMatchObject({ state: 'ready', replicas: 2 });
  const after = podIds(cluster);
  expect(after.filter((id) => !before.includes(id))).toHaveLength(2);
  expect(stored(cluster)?.spec).toEqual({ ...rollout().spec, restartAt: expect.stringMatching(/:\d\dZ$/) });
  await until(() => users(cluster)[0]?.restartMark === 'op-1', 'the cache to show the restart');

  expect(await restart(cluster, 'op-1')).toMatchObject({ state: 'ready', replicas: 2 });
  expect(podIds(cluster)).toEqual(after);
});

test('uses the API server’s clock for restartAt', async () => {
  const now = () => new Date(Date.now() + 3_000);
  const cluster = await startCluster({ objects: [rollout()], standIn: { now } });
  const requestedAt = now().getTime();
  const { restartAt = 0 } = await requestRestart(cluster, 'op-1');
  expect(restartAt).toBeGreaterThan(requestedAt);
  expect(restartAt).toBeLessThanOrEqual(now().getTime() + 1_000);
});

test('restarts the stable and the canary pods of a paused update', async () => {
  const cluster = await startCluster({ objects: [rollout()] });
  cluster.standIn.put(rollout({ template: template('app:2') }));
  await until(() => stored(cluster)?.status?.['phase'] === 'Paused', 'the pause');
  expect(await restart(cluster, 'op-1')).toMatchObject({ state: 'ready', replicas: 2 });
  expect(stored(cluster)?.status?.['phase']).toBe('Paused');
});

test('fails if an update cancels the restart, and reports the surviving pod afterwards', async () => {
  const cluster = await startCluster({ objects: [rollout()], standIn: { now: () => new Date(0) } });
  const { workloads } = cluster.adapter;
  const baseline = await requestRestart(cluster, 'op-1');
  cluster.standIn.put(rollout({ ...stored(cluster)?.spec, template: template('app:2') }));
  expect(await workloads.awaitRollout(baseline, call())).toMatchObject({
    reason: { code: 'restart-canceled' },
  });
  await until(() => users(cluster)[0]?.images?.[0] === 'app:2', 'the cache');
  expect(await holders(cluster)).toContain('ReplicaSet');
});

test('isn’t ready while its new pod isn’t, although the status says that it was restarted', async () => {
  const cluster = await startCluster({ objects: [rollout({ replicas: 1, template: template() })] });
  expect(users(cluster)[0]?.restartWarning).toEqual({ code: 'single-replica' });
  cluster.standIn.faults.stuckRollouts.add('media/web');
  await requestRestart(cluster, 'op-1');
  await until(() => stored(cluster)?.status?.['restartedAt'] !== undefined, 'the eviction');
  expect(await restart(cluster, 'op-1', 500)).toMatchObject({ state: 'late', ready: 0, wanted: 1 });
  expect(users(cluster)[0]?.restartMark).toBeUndefined();
});

test('isn’t restarted without the admission policy', async () => {
  const cluster = await startCluster({ objects: [rollout()] });
  cluster.standIn.faults.noAdmissionPolicy = true;
  expect(await codeOf(restart(cluster, 'op-1'))).toBe('policy-not-enforced');
  expect(stored(cluster)?.spec).toEqual(rollout().spec);
});

describe('workloadRef', () => {
  test('lists and restarts the Rollout instead of the Deployment', async () => {
    const cluster = await startCluster({ objects: [deployment(0), referring] });
    expect(users(cluster)).toMatchObject([{ kind: 'Rollout', uses: ['env'], replicas: 2 }]);
    expect(await restart(cluster, 'op-1')).toMatchObject({ state: 'ready', replicas: 2 });
    expect(cluster.standIn.object('Deployment', 'media', 'web')?.metadata.generation).toBe(1);

    cluster.standIn.remove('Rollout', 'media', 'web');
    await until(() => users(cluster)[0]?.kind === 'Deployment', 'the Deployment to be listed again');
  });

  test('lists a Deployment that still has pods, but doesn’t restart it', async () => {
    expect(users(await startCluster({ objects: [deployment(1), referring] }))).toMatchObject([
      { kind: 'Deployment', restartedBy: { who: 'no', reason: reasonSaying('Rollout web') } },
      { kind: 'Rollout', restartedBy: { who: 'bot' } },
    ]);
  });

  test('reports stable pods that use a Secret which the new template no longer has', async () => {
    const cluster = await startCluster({ objects: [deployment(0), referring] });
    cluster.standIn.put(deployment(0, {}, template('app:2', 'other')));
    await until(() => users(cluster).length === 0, 'the new template');
    expect(await holders(cluster)).toContain('ReplicaSet');
  });

  test('waits for the promotion of an update that Reloader starts', async () => {
    const annotations = { 'reloader.stakater.com/auto': 'true' };
    const cluster = await startCluster({ objects: [deployment(0, annotations), referring] });
    const { workloads } = cluster.adapter;
    expect(users(cluster)).toMatchObject([{ kind: 'Rollout', restartedBy: { who: 'reloader' } }]);
    const baseline = await workloads.watchRollout(web, call());
    cluster.standIn.put(deployment(0, annotations, template('app:2')));
    await until(() => stored(cluster)?.status?.['phase'] === 'Paused', 'the pause');
    expect(await workloads.awaitRollout(baseline, { ...call(), signal: timeoutSignal(500) })).toMatchObject({
      state: 'late',
      progress: { code: 'update-paused' },
    });
    cluster.standIn.put(rollout({ ...referring.spec, strategy: { canary: {} } }));
    expect(await workloads.awaitRollout(baseline, call())).toMatchObject({ state: 'ready', replicas: 2 });
  });
});

describe('the bot becomes ready', () => {
  test('without the CRD', async () => {
    const cluster = await startCluster({ objects: [deployment(1)] });
    cluster.standIn.faults.missingGroups.add('argoproj.io');
    const adapter = await cluster.connect();
    await adapter.ready(timeoutSignal(10_000));
    expect(users({ ...cluster, adapter })).toMatchObject([{ kind: 'Deployment' }]);
  });

  test('without the permission, and reports the pods of Rollouts as unverifiable', async () => {
    const cluster = await startCluster({ objects: [rollout()] });
    const role = cluster.standIn.object('ClusterRole', undefined, 'chatelaine');
    const rules = role.rules.filter(({ resources }) => !resources.includes('rollouts'));
    cluster.standIn.put({ ...role, rules });
    const adapter = await cluster.connect();
    await adapter.ready(timeoutSignal(10_000));
    expect(users({ ...cluster, adapter })).toEqual([]);
    expect(await holders({ ...cluster, adapter })).toContain('ReplicaSet');
  });
});
