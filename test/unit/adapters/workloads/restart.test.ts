import { describe, expect, test } from 'vitest';
import type { Received } from '../../../../playground/http-stand-in.ts';
import type { KubernetesStandIn } from '../../../../playground/kubernetes/stand-in.ts';
import { Namespace, ResourceName } from '../../../../src/core/names/names.ts';
import type { WorkloadKind, WorkloadName } from '../../../../src/core/ports/workloads.ts';
import { timeoutSignal } from '../../../support/fast-clock.ts';
import { call, codeOf, fault, name, startCluster, until } from '../cluster.ts';

const kinds = ['Deployment', 'StatefulSet', 'DaemonSet'] as const;

function workload(kind: WorkloadKind, spec: object = {}, annotations: object = {}) {
  const labels = { app: 'jellyfin' };
  const pod = {
    containers: [{ name: 'app', image: 'app:1', envFrom: [{ secretRef: { name: 'jellyfin' } }] }],
  };
  const template = { metadata: { labels }, spec: pod };
  const general = {
    apiVersion: 'apps/v1',
    kind,
    metadata: { name: 'jellyfin', namespace: 'media', annotations },
  };
  if (kind === 'CronJob') {
    const jobTemplate = { spec: { template: { ...template, spec: { ...pod, restartPolicy: 'Never' } } } };
    return { ...general, apiVersion: 'batch/v1', spec: { schedule: '0 3 * * *', jobTemplate, ...spec } };
  }
  return { ...general, spec: { selector: { matchLabels: labels }, template, ...spec } };
}

const named = (kind: WorkloadKind): WorkloadName => ({ kind, ...name('media/jellyfin') });

interface Templated {
  readonly template: { readonly metadata: { readonly annotations?: Readonly<Record<string, string>> } };
}

function markOf(standIn: KubernetesStandIn, kind: WorkloadKind): string | undefined {
  const spec = standIn.object(kind, 'media', 'jellyfin')?.spec as Templated | undefined;
  return spec?.template.metadata.annotations?.['chatelaine.dev/restarted-by'];
}

describe('a restart', () => {
  test.each(kinds)('of a %s sets one annotation, and ends when the new pods are available', async (kind) => {
    const { adapter, standIn, received } = await startCluster({ objects: [workload(kind)] });
    const ticket = await adapter.workloads.restart(named(kind), 'op-1', call());
    const outcome = await adapter.workloads.awaitRollout(ticket, call());
    expect(outcome).toEqual({ state: 'ready', replicas: kind === 'DaemonSet' ? 3 : 1 });
    expect(markOf(standIn, kind)).toBe('op-1');
    const patches = received.filter(({ method, url }) => method === 'PATCH' && !url.includes('dryRun=All'));
    expect(patches).toHaveLength(1);
    expect(patches[0]?.url).toContain('fieldManager=chatelaine');
  });

  test('with the same marker starts no second rollout', async () => {
    const { adapter, standIn } = await startCluster({ objects: [workload('Deployment')] });
    const first = await adapter.workloads.restart(named('Deployment'), 'op-1', call());
    await adapter.workloads.awaitRollout(first, call());
    const second = await adapter.workloads.restart(named('Deployment'), 'op-1', call());
    expect(second).toEqual(first);
    expect(await adapter.workloads.awaitRollout(second, call())).toMatchObject({ state: 'ready' });
    expect(standIn.object('Deployment', 'media', 'jellyfin')?.metadata.generation).toBe(2);
  });

  test('does not replace a newer marker, so a pod that was paused midway does no harm', async () => {
    let wake: (() => void) | undefined;
    const gate = (moment: string, { method, url, body }: Received): Promise<void> | undefined => {
      const held =
        moment === 'received' && method === 'PATCH' && body.includes('op-old') && wake === undefined;
      if (!held || url.includes('dryRun')) return undefined;
      return new Promise((resolve) => {
        wake = resolve;
      });
    };
    const { adapter, standIn, connect } = await startCluster({
      objects: [workload('Deployment')],
      standIn: { gate },
    });
    const paused = await connect();
    await paused.ready(timeoutSignal(10_000));
    const old = codeOf(paused.workloads.restart(named('Deployment'), 'op-old', call()));
    await until(() => wake !== undefined, 'the pause');
    await adapter.workloads.restart(named('Deployment'), 'op-new', call());
    wake?.();
    expect(await old).toBe('kubernetes-conflict');
    expect(markOf(standIn, 'Deployment')).toBe('op-new');
  });

  test('is refused after the adapter has been closed', async () => {
    const { adapter, standIn } = await startCluster({ objects: [workload('Deployment')] });
    await adapter.close();
    expect(await codeOf(adapter.workloads.watchRollout(named('Deployment'), call()))).toBe(
      'kubernetes-unreachable',
    );
    expect(standIn.object('Deployment', 'media', 'jellyfin')?.metadata.generation).toBe(1);
  });

  test('has failed when the progress deadline of the Deployment has passed', async () => {
    const { adapter, standIn } = await startCluster({ objects: [workload('Deployment')] });
    standIn.faults.stuckRollouts.add('media/jellyfin');
    const ticket = await adapter.workloads.restart(named('Deployment'), 'op-1', call());
    expect(await adapter.workloads.awaitRollout(ticket, call())).toMatchObject({
      state: 'failed',
      reason: { code: 'progress-deadline-exceeded' },
    });
  });

  test('that is slow is reported as late, with its progress', async () => {
    const { adapter, standIn } = await startCluster({ objects: [workload('StatefulSet')] });
    standIn.faults.stuckRollouts.add('media/jellyfin');
    const ticket = await adapter.workloads.restart(named('StatefulSet'), 'op-1', call());
    expect(await adapter.workloads.awaitRollout(ticket, call(300))).toMatchObject({
      state: 'late',
      wanted: 1,
    });
  });

  test('of a deleted workload is gone, and an abort for another reason is thrown', async () => {
    const { adapter, standIn } = await startCluster({ objects: [workload('StatefulSet')] });
    standIn.faults.stuckRollouts.add('media/jellyfin');
    const ticket = await adapter.workloads.restart(named('StatefulSet'), 'op-1', call());
    const stop = new AbortController();
    const stopped = adapter.workloads.awaitRollout(ticket, { ...call(), signal: stop.signal });
    stop.abort(fault('stopping'));
    expect(await codeOf(stopped)).toBe('stopping');
    const waiting = adapter.workloads.awaitRollout(ticket, call());
    standIn.remove('StatefulSet', 'media', 'jellyfin');
    expect(await waiting).toEqual({ state: 'gone' });
  });

  test('is refused unless the policy is enforced, and for a CronJob', async () => {
    const { adapter, standIn } = await startCluster({
      objects: [workload('Deployment'), workload('CronJob')],
    });
    standIn.faults.noAdmissionPolicy = true;
    expect(await codeOf(adapter.workloads.restart(named('Deployment'), 'op-1', call()))).toBe(
      'policy-not-enforced',
    );
    expect(await codeOf(adapter.workloads.restart(named('CronJob'), 'op-1', call()))).toBe(
      'kubernetes-unexpected',
    );
    expect(standIn.object('Deployment', 'media', 'jellyfin')?.metadata.generation).toBe(1);
  });
});

describe('a rollout that someone else starts', () => {
  test.each(['Deployment', 'StatefulSet'] as const)('is not mistaken for scaling a %s', async (kind) => {
    const { adapter, standIn } = await startCluster({ objects: [workload(kind)] });
    const current = () => standIn.object(kind, 'media', 'jellyfin');
    await until(() => current()?.status?.['readyReplicas'] === 1, 'the first pod');
    const ticket = await adapter.workloads.watchRollout(named(kind), call());
    const scaled = workload(kind, { replicas: 2 }, current()?.metadata.annotations);
    standIn.put(scaled as Parameters<typeof standIn.put>[0]);
    await until(() => current()?.status?.['readyReplicas'] === 2, 'the second pod');
    expect(await adapter.workloads.awaitRollout(ticket, call(300))).toMatchObject({
      state: 'late',
      progress: { code: 'rollout-not-started' },
    });
  });

  test('is awaited with an earlier ticket', async () => {
    const { adapter, standIn } = await startCluster({ objects: [workload('Deployment')] });
    const ticket = await adapter.workloads.watchRollout(named('Deployment'), call());
    expect(ticket.generation).toBe(2);
    expect(await adapter.workloads.awaitRollout(ticket, call(100))).toMatchObject({
      state: 'late',
      progress: { code: 'rollout-not-started' },
    });
    const outcome = adapter.workloads.awaitRollout(ticket, call());
    const changed = workload('Deployment', {
      template: {
        metadata: { labels: { app: 'jellyfin' } },
        spec: { containers: [{ name: 'app', image: 'app:2' }] },
      },
    });
    standIn.put(changed as Parameters<typeof standIn.put>[0]);
    expect(await outcome).toEqual({ state: 'ready', replicas: 1 });
  });

  test('of a missing workload is an error', async () => {
    const { adapter } = await startCluster();
    expect(await codeOf(adapter.workloads.watchRollout(named('Deployment'), call()))).toBe(
      'kubernetes-missing',
    );
  });
});

test('workloads are found by the Secret that they use', async () => {
  const { adapter, standIn } = await startCluster({
    objects: [workload('Deployment', {}, { 'reloader.stakater.com/auto': 'true' }), workload('CronJob')],
  });
  const using = () =>
    adapter.workloads.workloadsUsing(Namespace.parse('media'), ResourceName.parse('jellyfin'));
  expect(using()).toMatchObject([
    {
      ...named('CronJob'),
      uses: ['env'],
      restartedBy: { who: 'no', reason: { code: 'reads-on-next-run' } },
      replicas: 0,
    },
    { ...named('Deployment'), uses: ['env'], restartedBy: { who: 'reloader' }, replicas: 1 },
  ]);
  standIn.remove('CronJob', 'media', 'jellyfin');
  await until(() => using().length === 1, 'the removal');
});
