import { afterEach, expect, test } from 'vitest';
import type { KubeObject, Manifest } from '../../../../playground/kubernetes/api/kube-object.ts';
import type { Change } from '../../../../playground/kubernetes/api/object-store.ts';
import { isPodReady } from '../../../../playground/kubernetes/pods/pod-status.ts';
import { call, startWorld, until, type World } from './support.ts';

let world: World;
afterEach(() => world.kubernetes.close());

function workload(kind: string, metadata: object = {}, spec: object = {}): Manifest {
  const container = { name: 'app', image: 'app:1', envFrom: [{ secretRef: { name: 'jellyfin' } }] };
  return {
    apiVersion: 'apps/v1',
    kind,
    metadata: { name: 'app', namespace: 'media', ...metadata },
    spec: { template: { metadata: {}, spec: { containers: [container] } }, ...spec },
  };
}

function app(kind: string): KubeObject {
  const found = world.kubernetes.object(kind, 'media', 'app');
  if (found === undefined) throw new Error(`no ${kind}`);
  return found;
}

/** Every status of the workload from now on. */
function statuses(kind: string): KubeObject['status'][] {
  const seen: KubeObject['status'][] = [];
  world.kubernetes.onChange(({ object }: Change) => {
    if (object.kind === kind) seen.push(object.status);
  });
  return seen;
}

async function restart(kind: string): Promise<number> {
  const path = `/apis/apps/v1/namespaces/media/${kind.toLowerCase()}s/app`;
  const annotations = { 'chatelaine.dev/restarted-by': 'operation-1' };
  const patch = { spec: { template: { metadata: { annotations } } } };
  const { status, body } = await call(world.kubernetes, 'PATCH', path, patch);
  expect(status).toBe(200);
  return body.metadata.generation as number;
}

const progressing = (status: KubeObject['status']): unknown =>
  (status?.['conditions'] as unknown as { type: string; reason: string }[] | undefined)?.find(
    ({ type }) => type === 'Progressing',
  )?.reason;

test('a Deployment rollout is observed, then updates one pod, then all of them', async () => {
  world = await startWorld([workload('Deployment', {}, { replicas: 2 })]);
  const whole = { replicas: 2, updatedReplicas: 2, readyReplicas: 2, availableReplicas: 2 };
  expect(app('Deployment').status).toMatchObject({ observedGeneration: 1, ...whole });
  const seen = statuses('Deployment');
  const generation = await restart('Deployment');
  expect(generation).toBe(2);
  await until(
    () => progressing(seen.at(-1)) === 'NewReplicaSetAvailable' && seen.at(-1)?.['observedGeneration'] === 2,
  );
  const reasons = seen.map(progressing);
  expect([...new Set(reasons)]).toEqual([
    'NewReplicaSetAvailable',
    'NewReplicaSetCreated',
    'ReplicaSetUpdated',
  ]);
  expect(seen.some((status) => status?.['replicas'] === 3 && status['updatedReplicas'] === 1)).toBe(true);
  expect(seen.at(-1)).toMatchObject({ observedGeneration: 2, ...whole });
  expect(seen.at(-1)).not.toHaveProperty('unavailableReplicas');
  expect(app('Deployment').metadata.annotations?.['deployment.kubernetes.io/revision']).toBe('2');
});

test('a StatefulSet ends on one revision, and a DaemonSet updates all nodes', async () => {
  world = await startWorld([workload('StatefulSet', {}, { replicas: 2 }), workload('DaemonSet')]);
  const before = app('StatefulSet').status;
  const seen = statuses('StatefulSet');
  await restart('StatefulSet');
  await restart('DaemonSet');
  await until(() => app('StatefulSet').status?.['updateRevision'] !== before?.['updateRevision']);
  const begun = seen.find((status) => status?.['updateRevision'] !== before?.['updateRevision']);
  expect(begun?.['currentRevision']).toBe(before?.['currentRevision']);
  await until(() => app('StatefulSet').status?.['currentRevision'] !== before?.['currentRevision']);
  expect(app('StatefulSet').status).toMatchObject({
    observedGeneration: 2,
    updatedReplicas: 2,
    readyReplicas: 2,
  });
  await until(
    () =>
      app('DaemonSet').status?.['observedGeneration'] === 2 && app('DaemonSet').status?.['numberReady'] === 3,
  );
  await until(() => app('DaemonSet').status?.['updatedNumberScheduled'] === 3);
});

test('OnDelete and a paused Deployment observe the change without rolling out', async () => {
  world = await startWorld([
    workload('StatefulSet', {}, { updateStrategy: { type: 'OnDelete' } }),
    workload('Deployment', {}, { paused: true }),
  ]);
  for (const kind of ['StatefulSet', 'Deployment']) {
    await restart(kind);
    await until(() => app(kind).status?.['observedGeneration'] === 2);
    await until(() => world.kubernetes.settled());
    expect(app(kind).status).not.toHaveProperty('updatedReplicas');
  }
  world.kubernetes.put(workload('Deployment', {}, { paused: false }));
  await until(() => app('Deployment').status?.['updatedReplicas'] === 1);
});

test('a stuck rollout is reported after its deadline, and resumes when it can', async () => {
  world = await startWorld([workload('Deployment')]);
  world.kubernetes.faults.stuckRollouts.add('media/app');
  await restart('Deployment');
  await until(() => progressing(app('Deployment').status) === 'ProgressDeadlineExceeded');
  expect(app('Deployment').status).toMatchObject({
    updatedReplicas: 1,
    readyReplicas: 1,
    unavailableReplicas: 1,
  });
  world.kubernetes.faults.stuckRollouts.clear();
  await until(() => progressing(app('Deployment').status) === 'NewReplicaSetAvailable');
});

const podIds = (): readonly string[] =>
  world.kubernetes.objects('Pod', 'media').map(({ metadata }) => metadata.uid);

test('a reverted restart leaves the old pod running, and the rollout looks finished', async () => {
  world = await startWorld([workload('Deployment')]);
  const before = podIds();
  world.kubernetes.setBehavior('media/app', { revertsRestarts: true });
  await restart('Deployment');
  await until(() => app('Deployment').status?.['observedGeneration'] === 3 && world.kubernetes.settled());
  expect(podIds()).toEqual(before);
  expect(JSON.stringify(app('Deployment').spec)).not.toContain('restarted-by');
  expect(progressing(app('Deployment').status)).toBe('NewReplicaSetAvailable');
});

test.each([
  ['out of memory', 137, 'OOMKilled'],
  ['stopped', 0, 'Completed'],
  ['node reboot', 255, 'Unknown'],
] as const)(
  'a container that exits once (%s) is unready, then runs again',
  async (cause, exitCode, reason) => {
    world = await startWorld([workload('Deployment')]);
    const { kubernetes } = world;
    const seen = [];
    kubernetes.onChange(({ object }) => {
      if (object.kind === 'Pod') seen.push(object.status.containerStatuses[0]);
    });
    kubernetes.setBehavior('media/app', { exitsOnce: { cause, afterMs: 0 } });
    await until(() => seen.at(-1)?.restartCount === 1 && kubernetes.objects('Pod').every(isPodReady));
    expect(seen[0]).toMatchObject({ ready: false, state: { terminated: { exitCode, reason } } });
    await until(() => kubernetes.settled());
    expect(seen.at(-1)).toMatchObject({ ready: true, restartCount: 1 });
  },
);

test('a behavior applies to running pods, and the pods go with their workload', async () => {
  world = await startWorld([workload('Deployment')]);
  const { kubernetes } = world;
  kubernetes.setBehavior('media/app', { crashes: 'always' });
  await until(() => JSON.stringify(kubernetes.objects('Pod')).includes('CrashLoopBackOff'));
  kubernetes.setBehavior('media/app', {});
  await until(() => kubernetes.objects('Pod').every(isPodReady));
  kubernetes.remove('Deployment', 'media', 'app');
  expect(podIds()).toEqual([]);
});

test('a pod that pulls its image is only creating its container, until the pull ends', async () => {
  world = await startWorld([workload('Deployment')]);
  const { kubernetes } = world;
  kubernetes.setBehavior('media/app', { pullMs: Number.POSITIVE_INFINITY });
  await restart('Deployment');
  await until(() => kubernetes.objects('Pod').length === 2 && kubernetes.settled());
  const waiting = kubernetes.objects('Pod').filter((pod) => !isPodReady(pod));
  expect(waiting).toMatchObject([
    { status: { containerStatuses: [{ state: { waiting: { reason: 'ContainerCreating' } } }] } },
  ]);
  kubernetes.setBehavior('media/app', {});
  await until(() => kubernetes.objects('Pod').every(isPodReady));
});

test('a CronJob’s run is active while its pod waits for a Secret, and succeeds once that exists', async () => {
  const container = { name: 'app', image: 'app:1', envFrom: [{ secretRef: { name: 'backup' } }] };
  const jobTemplate = { spec: { template: { spec: { restartPolicy: 'Never', containers: [container] } } } };
  const spec = { schedule: '@daily', concurrencyPolicy: 'Forbid', jobTemplate };
  world = await startWorld([{ ...workload('CronJob'), apiVersion: 'batch/v1', spec }]);
  const { kubernetes } = world;
  const name = kubernetes.runCronJob('media/app')?.metadata.name;
  await until(() => kubernetes.settled());
  expect(kubernetes.objects('Pod')).toMatchObject([
    {
      metadata: {
        labels: { 'batch.kubernetes.io/job-name': name },
        ownerReferences: [{ kind: 'Job', name }],
      },
      status: { containerStatuses: [{ state: { waiting: { message: 'secret "backup" not found' } } }] },
    },
  ]);
  expect(app('CronJob').status).toMatchObject({ active: [{ kind: 'Job', name }] });
  expect(kubernetes.runCronJob('media/app')).toBeUndefined();

  kubernetes.put({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { namespace: 'media', name: 'backup' },
    data: { KEY: btoa('value') },
  });
  await until(() => app('CronJob').status?.['lastSuccessfulTime']);
  expect(app('CronJob').status).toMatchObject({ active: [] });
  expect(kubernetes.objects('Pod')).toMatchObject([{ status: { phase: 'Succeeded' } }]);
  expect(kubernetes.containersOf('media/app')).toMatchObject([
    { isRunning: false, variables: { KEY: 'value' } },
  ]);
});
