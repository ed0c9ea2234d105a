/** A permit fits the change that the gate checked, and nothing else. */

import { describe, expect, test, vi } from 'vitest';
import { restoreCommand, writeCommand } from '../../../../src/changes/entry/command.ts';
import { recordSwitch } from '../../../../src/changes/write/record-user-pair.ts';
import { systemClock } from '../../../../src/core/clock.ts';
import { isPermitted, permitted } from '../../../../src/core/permit.ts';
import { noEffects, restartEffect } from '../../../../src/engine/gate.ts';
import { reusingPermits } from '../../../../src/engine/run-gate.ts';
import { destroyCommand } from '../../../../src/features/pull-requests/cards.ts';
import { createFreezeChecks } from '../../../../src/workflows/freeze/check.ts';
import { passedPlan } from '../../../../src/workflows/gate/gate.ts';
import { dataRecord } from '../../../../src/workflows/lost-data/record.ts';
import { objectName, workload } from '../../../support/fake-cluster.ts';
import { canary } from '../../../support/harness.ts';
import { openLoss } from '../../../support/lost-data.ts';
import { call } from '../../features/first-values/new-app.ts';
import { app, flatText, openWorld, routes, situations } from './world.ts';

const refusal = 'the gate has not checked this effect';

test.each(['rotate', 'static role', 'user pair', 'issued key', 'undo by the worker', 'sync'])(
  'an operation that declares no effects has none: %s',
  async (name) => {
    const world = await openWorld(routes[name]);
    const start = world.operations.start.bind(world.operations);
    const before = world.effects();
    let restore = (): void => undefined;
    world.operations.start = (request) => {
      const change = vi.spyOn(world.operations.definitionOf(request.kind), 'change');
      restore = () => change.mockRestore();
      change.mockReturnValue(noEffects('rotate', app));
      return start(request);
    };
    const card = await world
      .ask(`${await world.line()}${name.includes('undo') ? ' --confirm' : ''}`)
      .finally(() => restore());
    expect(world.effects(), flatText(card)).toBe(before);
    expect(flatText(card)).toContain('internal error');
  },
);

describe('a permit for another app', () => {
  const other = 'media/other';
  const { permit } = passedPlan(
    [],
    [
      {
        ...noEffects('rotate', other),
        writes: [{ path: other, isDone: false }],
        syncs: [objectName(other)],
        restarts: [workload(other)],
        more: [`delete ${other}`, `switch ${other}`],
      },
    ],
  );
  const withPermit = permitted(permit, call);

  test.each(
    Object.entries({
      'a new path': ({ vault }) => vault.create(app, new Map(), withPermit),
      'a write': ({ vault }) => vault.patch(app, new Map(), 7, withPermit),
      'a deletion': ({ vault }) => vault.deleteVersions(app, [1], withPermit),
      'a sync': ({ secretSync }) => secretSync.forceSync(objectName(app), 'x', withPermit),
      'a restart': ({ workloads }) => workloads.restart(workload(app), 'x', withPermit),
      'a switch of users': (ports) => recordSwitch(ports, { path: app }, permit),
      'a printed write': ({ vault }) =>
        writeCommand({ vault, call }, { writes: [{ path: app, after: 0, keys: [] }] }, permit),
      'a printed undo': async () => restoreCommand({ mount: 'kv', path: app }, 1, permit),
      'a printed destroy': async () => destroyCommand('kv', app, permit),
    }),
  )('doesn’t allow %s', async (_what, act) => {
    const { view, freezes } = await openWorld(routes.rotate);
    const check = createFreezeChecks({ ...view, freezes, clock: systemClock })(
      () => [],
      () => undefined,
      view,
    );
    await expect(act(check.restrict(view))).rejects.toThrow(refusal);
  });
});

test('a permit to restart a workload doesn’t fit its namesake in another namespace', () => {
  const { permit } = passedPlan([], [{ ...noEffects('sync', app), restarts: [workload('media/web')] }]);
  const fits = (name: string) => isPermitted(permit, restartEffect(workload(name)));
  expect(['media/web', 'home/web'].map(fits)).toEqual([true, false]);
});

test('a permit is reused for 30 seconds, and then the guards run again', async () => {
  let now = 0;
  const pass = vi.fn(async () => passedPlan([], []).permit);
  const gate = reusingPermits(
    () => ({ clock: { monotonic: () => now } }),
    () => noEffects('sync', app),
    pass,
  );
  const passes: number[] = [];
  for (now of [0, 30_000, 30_001]) passes.push(await gate().then(() => pass.mock.calls.length));
  expect(passes).toEqual([1, 1, 2]);
});

/** Runs `act` once, just before the first call of a port's method. */
function before(port: object, method: string, act: () => unknown): void {
  const original = port[method].bind(port);
  vi.spyOn(port, method).mockImplementationOnce(async (...args) => {
    await act();
    return original(...args);
  });
}

describe('someone writes the path between a rotation’s write and its restart', () => {
  async function rotate(values: object) {
    const world = await openWorld(routes.rotate);
    const { vault, cluster, key } = world;
    const custom = {
      'chatelaine-locations': `${key}=vault-only,APP_KEY=encryption-key`,
      'chatelaine-proven': 'v7',
    };
    vault.put(app, { [key]: canary, APP_KEY: canary }, custom);
    before(cluster, 'forceSync', () => vault.overwrite(app, { [key]: 'theirs', ...values }));
    const card = await world.ask(await world.line());
    return { state: card.state, text: flatText(card), restarted: cluster.restarted };
  }

  test('the app isn’t restarted without its encryption key', async () => {
    const { state, text, restarted } = await rotate({});
    expect([state, restarted]).toEqual(['warning', []]);
    expect(text).toContain('removed the encryption key APP_KEY');
  });

  test('the bot’s version isn’t called live', async () => {
    const { state, text, restarted } = await rotate({ APP_KEY: canary });
    expect([state, restarted]).toEqual(['warning', [app]]);
    expect(text).toContain('is no longer the newest, because someone else has written v9');
    expect(text).not.toContain('is live');
  });
});

test('a restart that has waited in the queue passes the gate again', async () => {
  const world = await openWorld(routes.rotate);
  const { cluster, vault } = world;
  situations.removedKey(world);
  vault.put('media/second', { other: canary, N8N_ENCRYPTION_KEY: canary }, {}, 1);
  for (let index = 0; index < 8; index += 1) cluster.run(workload(`media/plex-${index}`), 'plex');
  const restart = cluster.restart.bind(cluster);
  let removal: Promise<void> | undefined;
  cluster.restart = async (...args) => {
    removal ??= systemClock
      .sleep(1_100, call.signal)
      .then(() => vault.overwrite('media/second', { other: canary }));
    await removal;
    return restart(...args);
  };
  cluster.run(workload('media/plex-7'), 'second');
  const card = await world.ask(await world.line());
  expect(cluster.restarted, flatText(card)).toHaveLength(8);
  expect(flatText(card)).toContain('removed the encryption key');
});

test('the bot’s own write doesn’t make it run the guards again', async () => {
  const world = await openWorld(routes.rotate);
  const list = vi.spyOn(world.leases, 'list');
  before(world.cluster, 'forceSync', () => list.mockClear());
  let lists: number | undefined;
  before(
    world.cluster,
    'restart',
    () =>
      (lists = list.mock.calls.filter((each) => JSON.stringify(each[0]).includes(dataRecord.name)).length),
  );
  await world.ask(await world.line());
  expect(lists).toBe(0);
});

test('leaked versions stay if Vault loses data during their rotation', async () => {
  const world = await openWorld(routes.leaked);
  const deletion = vi.spyOn(world.vault, 'deleteVersions');
  before(world.cluster, 'restart', () => openLoss(world.harness));
  await world.ask(`${await world.line()} --confirm`);
  expect([world.cluster.restarted, deletion.mock.calls]).toEqual([[app], []]);
  expect(world.lastText()).toContain('lost data');
});
