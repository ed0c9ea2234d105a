import { describe, expect, test } from 'vitest';
import { type ClustersOptions, startClustersWorld } from '../../../../playground/clusters/world.ts';
import type { Received } from '../../../../playground/http-stand-in.ts';
import { startWorld, type World, type WorldOptions } from '../../../../playground/world.ts';
import { VaultPath } from '../../../../src/core/names/names.ts';
import type { RestoreOutcome, RestoreRequest, Worker } from '../../../../src/core/ports/worker.ts';
import { call, codeOf, until } from '../cluster.ts';
import { connect } from './connect.ts';

const namespace = 'chatelaine-worker';
const path = VaultPath.parse('media/jellyfin');
const request: RestoreRequest = { id: 'op-1', path, version: 6, current: 7 };

async function open(options: WorldOptions = {}) {
  const world = await startWorld({ worker: true, timing: { reconcileMs: 10, rolloutMs: 10 }, ...options });
  const { connections, views } = await connect(world);
  const worker = views[0]?.worker;
  if (worker === undefined) throw new Error('no worker');
  await until(
    () =>
      world.kubernetes.objects('Job', namespace).every(({ status }) => status?.['conditions'] !== undefined),
    'the login test',
  );
  const inspect = async (): Promise<readonly string[]> => {
    const [check] = connections.home.inspectors({ role: 'chatelaine', replicas: async () => [] });
    const found = (await check?.inspect(call())) ?? [];
    return found
      .filter(({ state, what }) => state === 'error' || state === 'warning' || what.includes('worker'))
      .map(({ state, what, evidence }) => `${state}: ${what} (${evidence})`);
  };
  return {
    ...world,
    worker,
    inspect,
    newest: () => world.vault.versions(path)[0]?.version,
    jobs: () =>
      world.kubernetes.objects('Job', namespace).filter(({ metadata }) => metadata.name.includes('-asked-')),
  };
}

async function restore(worker: Worker | undefined, asked = request): Promise<RestoreOutcome | undefined> {
  await worker?.startRestore(asked, call());
  return worker?.awaitRestore(asked, call(30_000));
}

describe('a restore', () => {
  test('writes the old data as a new version, once, however often it is repeated', async () => {
    const { worker, vault, kubernetes, jobs, newest } = await open();
    const restored = { state: 'restored', version: 8 };
    expect(await Promise.all([restore(worker), restore(worker)])).toEqual([restored, restored]);
    // A resumed step finds its Job even if it could no longer create one.
    kubernetes.remove('CronJob', namespace, 'restore');
    expect(await restore(worker)).toEqual(restored);
    expect(jobs()).toHaveLength(1);
    expect(newest()).toBe(8);
    expect(vault.read(path)?.data).toEqual(vault.read(path, 6)?.data);
    expect(vault.read(path)?.data).not.toEqual(vault.read(path, 7)?.data);
  });

  test('doesn’t take another restore’s Job for its own', async () => {
    const { worker, newest } = await open();
    await restore(worker);
    for (const other of [{ id: 'op-2' }, { version: 5 }])
      expect(await restore(worker, { ...request, ...other })).toEqual({
        state: 'not-written',
        reason: 'conflict',
      });
    expect(newest()).toBe(8);
  });

  test.each<ClustersOptions['shape']>(['vault-per-cluster', 'mount-per-cluster'])(
    'works in each mount with a %s',
    async (shape) => {
      const world = await startClustersWorld({ shape, worker: true });
      const { views } = await connect(world);
      const staging = world.remotes[0]?.vault.mount(shape === 'mount-per-cluster' ? 'staging' : 'kv');
      for (const [at, mount] of [staging, world.vault].entries()) {
        const version = mount?.write(path, { key: `good-${at}` }, 'test') ?? 0;
        const current = mount?.write(path, { key: 'bad' }, 'test') ?? 0;
        expect(await restore(views[at]?.worker, { ...request, version, current })).toEqual({
          state: 'restored',
          version: current + 1,
        });
        expect(mount?.read(path)?.data).toEqual({ key: `good-${at}` });
      }
    },
  );

  test('leaves no value in the worker’s output, its Job, its pods or Events', async () => {
    const sent: Received[] = [];
    const { worker, vault, kubernetes } = await open({ record: (each) => void sent.push(each) });
    const version = vault.write('canary', { key: 'canary-old-3f9a1c7e55b2' }, 'test');
    const current = vault.write('canary', { key: 'canary-new-77d0e41b9ac3' }, 'test');
    const asked = { ...request, path: VaultPath.parse('canary'), version, current };
    vault.faults.loseAnswer = 1;
    expect(await restore(worker, asked)).toMatchObject({ state: 'restored' });
    expect(await restore(worker, { ...asked, id: 'again' })).toMatchObject({ reason: 'conflict' });
    expect(kubernetes.workerOutput.slice(1)).toEqual([
      'Restoring version 1 of kv/canary as version 3 succeeded.',
      'Restoring version 1 of kv/canary as version 3 failed: someone else wrote a newer version first.',
    ]);
    const objects = ['Job', 'Pod', 'Event'].flatMap((kind) => kubernetes.objects(kind, namespace));
    expect(JSON.stringify(objects)).not.toMatch(/canary-(?:old|new)/);
    const withValue = sent.filter((each) => /canary-(?:old|new)/.test(JSON.stringify(each)));
    expect(new Set(withValue.map(({ method, url }) => `${method} ${url}`))).toEqual(
      new Set(['POST /v1/kv/data/canary']),
    );
  });

  test('isn’t available unless the worker is enabled', async () => {
    const { views } = await connect(await startWorld());
    expect(views.map(({ worker }) => worker)).toEqual([undefined]);
  });

  test.each<[string, string, (world: World) => void]>([
    [
      'the admission policy',
      'policy-not-enforced',
      ({ kubernetes }) =>
        kubernetes.remove('ValidatingAdmissionPolicy', undefined, 'chatelaine-restore-job-only'),
    ],
    [
      'the CronJob',
      'kubernetes-missing',
      ({ kubernetes }) => kubernetes.remove('CronJob', namespace, 'restore'),
    ],
  ])('doesn’t start without %s', async (_what, code, remove) => {
    const world = await open();
    remove(world);
    expect(await codeOf(world.worker.startRestore(request, call()))).toBe(code);
    expect(world.jobs()).toEqual([]);
  });
});

describe('a fault', () => {
  const sealAll = ({ vault }: World): void => vault.replicas.forEach(({ name }) => vault.seal(name));
  const kill =
    (...moments: World['kubernetes']['faults']['workerKills']) =>
    ({ kubernetes }: World): void =>
      void kubernetes.faults.workerKills.push(...moments);

  test.each<[what: string, inject: (world: World) => void, outcome: RestoreOutcome, newest: number]>([
    ['a sealed Vault', sealAll, { state: 'not-written', reason: 'vault-sealed' }, 7],
    [
      'a write in between',
      ({ vault }) => void (vault.faults.conflict = 1),
      { state: 'not-written', reason: 'conflict' },
      8,
    ],
    [
      'no response to any write',
      ({ vault }) => void (vault.faults.loseAnswer = 2),
      { state: 'unconfirmed', reason: 'write-unanswered' },
      8,
    ],
    ['a kill before the write', kill('before-write'), { state: 'restored', version: 8 }, 8],
    [
      'a kill of every pod',
      kill('before-write', 'before-write'),
      { state: 'not-written', reason: 'killed' },
      7,
    ],
    ['a kill after the write', kill('after-write'), { state: 'unconfirmed', reason: 'killed' }, 8],
    [
      'a kill and a sealed Vault',
      (world) => [kill('before-write'), sealAll].forEach((each) => each(world)),
      { state: 'unconfirmed', reason: 'vault-sealed' },
      7,
    ],
  ])('ends with a true outcome: %s', async (_what, inject, outcome, newest) => {
    const world = await open();
    inject(world);
    expect(await restore(world.worker)).toEqual(outcome);
    expect(world.newest()).toBe(newest);
  });

  test.each(['unschedulable', 'image-pull'] as const)(
    'is reported once the pod can no longer start: %s',
    async (reason) => {
      let podLists = 0;
      const record = ({ url }: Received): void => void (podLists += Number(url.includes('job-name')));
      const { worker, kubernetes, jobs } = await open({ record, timing: { progressDeadlineMs: 600_000 } });
      kubernetes.faults.workerStuck = reason;
      await worker.startRestore(request, call());
      const findPod = () =>
        kubernetes.objects('Pod', namespace).find(({ metadata }) => metadata.name.includes('-asked-'));
      await until(() => findPod() !== undefined, 'the pod');
      expect(await worker.awaitRestore(request, call(100))).toEqual({ state: 'running' });
      const outcome = worker.awaitRestore(request, call(30_000));
      const awaitPolls = (from = podLists): Promise<void> =>
        until(() => podLists > from + 2, 'the bot to poll');
      await awaitPolls();
      // Kubernetes 1.30 reports the failure while the pod still exists.
      const conditions = [{ type: 'Failed', status: 'True', reason: 'DeadlineExceeded' }];
      for (const job of jobs()) kubernetes.put({ ...job, status: { conditions } });
      await awaitPolls();
      kubernetes.remove('Pod', namespace, findPod()?.metadata.name ?? '');
      expect(await outcome).toEqual({ state: 'not-written', reason });
    },
  );

  test('is unconfirmed if the Job was deleted after it wrote', async () => {
    const { worker, kubernetes, jobs, newest } = await open();
    await restore(worker);
    kubernetes.remove('Job', namespace, jobs()[0]?.metadata.name ?? '');
    expect(await worker.awaitRestore(request, call())).toEqual({
      state: 'unconfirmed',
      reason: 'job-deleted',
    });
    expect(await restore(worker)).toMatchObject({ reason: 'conflict' });
    expect(newest()).toBe(8);
  });
});

test('the doctor checks the worker’s policy, its last login and its installation', async () => {
  const { inspect, kubernetes, vault } = await open();
  const problems = async (): Promise<readonly string[]> =>
    (await inspect()).filter((line) => !line.startsWith('ok'));
  await expect
    .poll(inspect)
    .toEqual([
      'ok: the admission policy limits the bot to the worker Job (restore-job-only allowed a dry run of that Job, and denied a different one)',
      'ok: the worker can log in to Vault (the Job restore-29000000 succeeded)',
    ]);
  const [test] = kubernetes.objects('Job', namespace);
  if (test === undefined) throw new Error('no login test');
  kubernetes.remove('Job', namespace, test.metadata.name);
  expect(await problems()).toEqual([expect.stringMatching(/^unknown: .*hasn’t run yet/)]);
  for (const { name } of vault.replicas) vault.seal(name);
  kubernetes.put({ ...test, status: {} });
  await expect
    .poll(problems)
    .toEqual([expect.stringMatching(/^error: the worker failed its login test.*Vault is sealed/)]);
  const [failed] = kubernetes.objects('Job', namespace);
  if (failed === undefined) throw new Error('no failed test');
  kubernetes.put({ ...failed, status: { ...failed.status, startTime: '2020-01-01T00:00:00Z' } });
  expect(await problems()).toEqual([expect.stringMatching(/^unknown: .*is out of date/)]);
  kubernetes.remove('ValidatingAdmissionPolicy', undefined, 'chatelaine-restore-job-only');
  expect(await problems()).toContainEqual(expect.stringMatching(/^error: .*any Job in the worker namespace/));
  kubernetes.remove('CronJob', namespace, 'restore');
  expect(await problems()).toEqual([expect.stringMatching(/^error: the worker is not installed/)]);
});
