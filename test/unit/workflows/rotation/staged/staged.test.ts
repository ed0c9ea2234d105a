import { expect, test, vi } from 'vitest';
import { secretsIn } from '../../../../../src/engine/permissions/visible-secrets.ts';
import { stagedCard } from '../../../../../src/workflows/rotation/staged/cards.ts';
import { planStage } from '../../../../../src/workflows/rotation/staged/plan.ts';
import { staged } from '../../../../../src/workflows/rotation/staged/staged.ts';
import { externalSecret } from '../../../../support/fake-cluster.ts';
import { admin, openHarness } from '../../../../support/harness.ts';

function stateAt(current: number) {
  const stages = ['staging', 'production'].map((cluster) => {
    const target = `${cluster}:media/jellyfin`;
    const state = {
      target,
      mount: 'kv',
      path: 'media/jellyfin',
      before: 1,
      write: { state: 'waiting' },
      properties: [],
      readers: [],
      consumers: [],
      syncMs: 1,
      rolloutMs: 1,
    };
    return { target, work: { kind: 'rotate', state } };
  });
  return { stages, current, step: 0 } as never;
}

test('a takeover checks the permission for the stage in progress', () => {
  const checked: unknown[] = [];
  const permissions = { require: (_actor, _permission, scope) => checked.push(scope) };
  const state = stateAt(1);
  staged.check({
    state,
    peek: () => state,
    permissions,
    portsFor: () => ({}),
    gateFor: () => undefined,
  } as never);
  expect(checked).toEqual([{ namespace: 'production:media', path: 'media/jellyfin', holders: [] }]);
});

test('a request expires only before its first stage has written', () => {
  expect([0, 1].map((current) => staged.isPending?.(stateAt(current)))).toEqual([true, false]);
});

test.each([
  [{ action: 'sync', mode: 'all', regenerate: true }, 'secret sync production:media/wiki --restart'],
  [{ action: 'sync', mode: 'none', hold: 'losses-unreadable' }, 'secret sync production:media/wiki'],
  [
    { action: 'rotate', mode: 'none', regenerate: true, rollback: true, properties: ['token'] },
    'secret rotate production:media/wiki token --no-restart --rollback',
  ],
])('the button for a waiting cluster repeats %j without its confirmations', (request, line) => {
  const state = { target: 'media/wiki', request, stages: [{ target: 'production:media/wiki' }], current: 0 };
  const fault = { problem: 'Vault is sealed', state: '', next: '' };
  const card = stagedCard(state as never, { phase: 'ended', tookMs: 1, fault } as never);
  expect(card.actions?.map(({ command }) => command.line)).toEqual([line]);
});

test('a pod that took over plans a stage only after its cluster has loaded', async () => {
  let now = 0;
  const lookUp = () => {
    throw new Error(`planned at ${now}`);
  };
  const context = {
    state: { stages: [{ target: 'media/wiki' }], current: 0, request: { action: 'sync' } },
    takenOver: 1,
    call: {},
    clock: { monotonic: () => now, sleep: async (ms) => (now += ms) },
    cluster: { health: () => ({ problems: [], unloaded: now < 3_000 ? ['production'] : [] }) },
    secretSync: new Proxy({}, { get: () => lookUp }),
    permissions: { allows: () => true, require: () => undefined },
    vault: { mount: 'kv' },
  };
  await expect(staged.steps[0].run(context as never)).rejects.toThrow('planned at 3000');
});

test('a stage doesn’t give a key its first value, which may need an approval', async () => {
  const { vault, cluster, flux } = openHarness();
  vault.put('media/wiki', { other: 'value' });
  cluster.add(externalSecret('media/wiki', ['media/wiki#token']));
  const permissions = { allows: () => true, require: () => undefined };
  const view = { vault, cluster, secretSync: cluster, workloads: cluster, deployer: flux, permissions };
  const call = { signal: new AbortController().signal, requestId: 'test' };
  const context = { ...view, actor: admin, call, secrets: secretsIn(view as never, admin) };
  const request = { action: 'rotate', mode: 'needed', properties: ['token'] };
  await expect(planStage(context as never, 'media/wiki', request as never)).rejects.toThrow(
    'has no value for token yet',
  );
});

test.each([
  ['ready', { code: 'rolled-out', replicas: 1 }, 1],
  ['late', { code: 'rollout-replaced' }, 0],
])('after two stages, a workload of the first is %s with %j: %i more start', async (state, reason, more) => {
  const [first, second] = stateAt(1).stages;
  const workload = { kind: 'Deployment', namespace: 'media', name: 'web', uses: [], readers: [], by: 'bot' };
  first.work.state.consumers = [{ ...workload, state, reason }];
  const afterLastStep = { stages: [first, second], current: 1, step: 99 };
  const context = {
    state: { ...afterLastStep, stages: [first, second, { target: 'edge:media/jellyfin' }] },
    call: { signal: new AbortController().signal },
    clock: { monotonic: () => 0 },
    vault: { mount: 'kv' },
    permissions: { allows: () => true, require: () => undefined },
    portsFor: () => ({}),
    gateFor: () => undefined,
    lock: async () => undefined,
    moveTo: vi.fn(async () => ({ ...context, state: afterLastStep })),
  };
  await staged.steps[0].run(context as never);
  expect(context.moveTo).toHaveBeenCalledTimes(more);
});
