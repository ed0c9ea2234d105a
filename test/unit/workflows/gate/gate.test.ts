import { describe, expect, test, vi } from 'vitest';
import { newInstallations } from '../../../../src/features/first-values/new-installation.ts';
import { asButtonRequest } from '../../../../src/interfaces/dispatcher/plan/flags.ts';
import { leaveReceipt } from '../../../support/by-hand.ts';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { fault } from '../../../support/fake-vault.ts';
import { rejectNewValues } from '../../../support/fake-worker.ts';
import { admin, grant, mediaPerson, shell } from '../../../support/harness.ts';
import { inSlack } from '../../../support/in-slack.ts';
import { waitFor } from '../../../support/until.ts';
import { call, app as newApp, openNewApp, waitingSecret } from '../../features/first-values/new-app.ts';
import { app, flatText, openWorld, routes, situations } from './world.ts';

test('a button doesn’t answer a finding that its message didn’t have', async () => {
  const world = await openWorld(routes['rotate a missing key']);
  situations.lastCopy(world);
  const first = await inSlack(world.harness, await world.line());
  situations.removedKey(world);
  const second = await world.press(first);
  expect([flatText(second).includes('N8N_ENCRYPTION_KEY'), world.effects()]).toEqual([true, 0]);
});

test('a finding names nothing that the requester may not see', async () => {
  const world = await openWorld(routes['rotate a missing key']);
  world.cluster.add(waitingSecret('private/ledger', [`${app}#${world.key}`]));
  world.cluster.run(workload('private/ledger'));
  const text = flatText(await inSlack(world.harness, await world.line(), mediaPerson));
  expect(text).toContain('a Secret in another namespace');
  expect(text).not.toContain('ledger');
});

test.each(['removedKey', 'missingKey'])(
  'an automatic undo isn’t held up by a new finding: %s',
  async (situation) => {
    const world = await openWorld({ ...routes.rotate, worker: 'plain' });
    rejectNewValues(world.harness, app, world.key);
    const { onRollOut } = world.cluster;
    world.cluster.onRollOut = (name) => {
      if (!world.vault.store.entry('media/second')) situations[situation](world);
      onRollOut(name);
    };
    await world.ask(await world.line());
    expect([world.vault.store.entry(app).current, world.cluster.restarted]).toEqual([9, [app, app]]);
  },
);

test('the schedule skips a key whose workload lacks another, before it writes', async () => {
  const world = await openWorld(routes.schedule);
  situations.missingKey(world);
  const before = world.effects();
  await world.night();
  expect(world.effects()).toBe(before);
  expect(JSON.stringify(world.harness.messages)).toContain('needs “DROPPED” from Secret');
});

test.each([
  ['vault-unreachable', []],
  ['vault-denied', [app]],
])('after %s for another path of the workload, the schedule restarts %j', async (code, restarted) => {
  const world = await openWorld(routes.schedule);
  const { cluster, vault } = world;
  cluster.add(externalSecret('media/extra', ['media/extra']));
  cluster.run(workload(app, { requiredKeys: ['EXTRA'] }), 'extra');
  cluster.secretContents = (_reader, keysAt) => ({
    keys: [],
    readKeys: [],
    isComplete: keysAt('media/extra') !== undefined,
  });
  const versionKeys = vault.versionKeys.bind(vault);
  vault.versionKeys = (path, ...rest) =>
    path === 'media/extra' ? Promise.reject(fault(code)) : versionKeys(path, ...rest);
  await world.night();
  expect(cluster.restarted).toEqual(restarted);
});

test.each(['rotate', 'sync'])('a confirmed %s is unverified, and names a missing key once', async (route) => {
  const world = await openWorld(routes[route]);
  situations.missingKey(world);
  const { lines, state } = await world.runAnyway(await world.line());
  expect(state).toBe('warning');
  expect(JSON.stringify(lines).match(/DROPPED/g)).toHaveLength(1);
});

test('a restart asks if an outage hides a needed key', async () => {
  const world = await openWorld(routes.sync);
  situations.missingKey(world);
  vi.spyOn(world.vault, 'versionKeys').mockRejectedValue(fault('vault-unreachable'));
  const card = await inSlack(world.harness, await world.line());
  expect(flatText(card)).toContain('couldn’t check whether the workloads get every key');
  expect(world.cluster.restarted).toEqual([]);
});

describe('a journal from a release without the gate', () => {
  async function resume(name: string, arrange, change = (_state) => ({})) {
    const world = await openWorld(routes[name]);
    const start = vi
      .spyOn(world.operations, 'start')
      .mockResolvedValueOnce({ state: 'info', title: 'Started' });
    await world.ask(await world.line());
    const [{ answers: _answers, ...request }] = start.mock.calls[0];
    await arrange(world);
    await world.operations.start({ ...request, ...change(request.state) });
    return world.cluster.marks.length > 0;
  }

  test('stops before a write that would lose a value', async () => {
    expect(await resume('rotate a missing key', situations.runningSecret)).toBe(false);
  });

  test('continues if its requester was warned', async () => {
    const notes = [{ code: 'value-lost', names: ['it'] }];
    expect(await resume('rotate a missing key', situations.lastCopy, () => ({ notes }))).toBe(true);
  });

  test('continues despite anything that loses no value', async () => {
    expect(await resume('rotate a missing key', situations.unapproved)).toBe(true);
  });

  test('finishes once it has written', async () => {
    const written = (state) => ({ state: { ...state, write: { state: 'written', version: 7 } } });
    expect(await resume('rotate', situations.removedKey, written)).toBe(true);
  });
});

describe('a Vault that has replaced the one that a person called new', () => {
  async function open(known = ['earlier kv']) {
    const world = openNewApp(['#SESSION_SECRET'], {
      grants: [grant(9, mediaPerson.id, ['read', 'rotate'], ['home'], ['home/**'])],
    });
    const { harness } = world;
    await harness.records.of(newInstallations).save(undefined, known, call);
    harness.vault.seen[0].clusterId = 'first';
    harness.cluster.add(waitingSecret('home/next', ['home/next#SESSION_SECRET']));
    harness.cluster.run(workload('home/next', { ready: 0 }));
    harness.cluster.containers.set('home/next', { runningSince: undefined, startError: 'config-error' });
    const ask = (name: string, actor = admin) =>
      inSlack(harness, `secret rotate ${name} SESSION_SECRET`, actor);
    async function answer(label: string) {
      const { actions } = await ask(newApp);
      return inSlack(harness, actions.find((each) => each.label === label).command.line);
    }
    return { ...world, ask, answer };
  }
  const question = 'Is this a new installation, or should Vault be restored?';

  test.each([
    ['It is a new installation', 'first', false],
    ['It is a new installation', 'rebuilt', true],
    ['Only this app is new', 'first', true],
  ])(
    'after “%s”, the next app in the Vault “%s” gets the question: %s',
    async (label, clusterId, isAsked) => {
      const { harness, ask, answer, stored } = await open();
      expect(flatText(await answer(label))).not.toContain('initialised again');
      expect(stored()).toHaveProperty('SESSION_SECRET');
      harness.vault.seen[0].clusterId = clusterId;
      expect((await ask('home/next')).title === question).toBe(isAsked);
    },
  );

  test.each([[[]], [['earlier other']]])('any other new mount gets no question: %j', async (known) => {
    expect((await (await open(known)).ask(newApp)).state).toBe('success');
  });

  test('someone whose grant covers only part of it answers for one app', async () => {
    const { actions } = await (await open()).ask(newApp, mediaPerson);
    expect(actions.map(({ label }) => label)).toEqual(['Vault status', 'Only this app is new']);
  });

  test('a Vault that can’t be identified isn’t taken for the known one', async () => {
    const { harness, ask, stored } = await open();
    harness.vault.seen[0].clusterId = undefined;
    expect((await ask(newApp)).title).toContain('Can’t tell whether Vault has lost data');
    expect(stored()).toBeUndefined();
  });

  test('a key for an app that has synced gets no question', async () => {
    const { harness, ask } = await open();
    harness.cluster.add(externalSecret(newApp, [`${newApp}#SESSION_SECRET`]));
    expect((await ask(newApp)).title).not.toBe(question);
  });
});

function runOther({ cluster, key }) {
  cluster.add(waitingSecret('media/other', [`${app}#${key}`]));
  cluster.run(workload('media/other'));
}

test('an answer about one running Secret doesn’t cover another', async () => {
  const world = await openWorld(routes['set a missing key by page']);
  situations.runningSecret(world);
  const link = await world.press(await inSlack(world.harness, await world.line()));
  runOther(world);
  expect((await world.submit(link)).state).toBe('refused');
});

test('a remark about the keys in Vault doesn’t cover a pod that then takes the whole Secret', async () => {
  const world = await openWorld(routes['set a missing key by page']);
  situations.runningKeysStored(world);
  const link = await inSlack(world.harness, await world.line());
  situations.runningSecret(world);
  expect((await world.submit(link)).state).toBe('refused');
});

test('a script is asked before it generates a missing key together with one that the app runs with', async () => {
  const world = await openWorld(routes['rotate a missing key']);
  situations.runningKeysStored(world);
  const card = await world.ask(`secret rotate ${app} COPIED ${world.key} --location vault-only`, shell);
  expect(flatText(card)).toContain('will lose any running value');
});

test('a warning about one lost key doesn’t cover the loss of its whole path', async () => {
  const world = await openWorld(routes['set a missing key by page']);
  world.vault.put(app, { other: 'kept' });
  world.cluster.add(waitingSecret(app, [app, `${app}#${world.key}`], { syncedResourceVersion: '1' }));
  const link = await inSlack(world.harness, await world.line());
  world.vault.store.remove(app, 'somebody');
  expect((await world.submit(link)).state).toBe('refused');
});

test('an app that begins to read a missing key while its command waits isn’t restarted', async () => {
  const world = await openWorld(routes['set a missing key by command']);
  const result = inSlack(world.harness, await world.line());
  await waitFor(() => world.lastText().includes('chatelaine write'), 'the command');
  runOther(world);
  world.vault.overwrite(app, { [world.key]: 'pasted' });
  leaveReceipt(world, app);
  expect([(await result).state, world.cluster.restarted]).toEqual(['warning', [app]]);
});

test('a permit doesn’t outlast a wait without the lock', async () => {
  const world = await openWorld(routes['set by command']);
  const result = inSlack(world.harness, `secret set ${app} id`);
  await waitFor(() => world.lastText().includes('--after 7'), 'the command');
  await world.ask(`secret rotate ${app} ${world.key} --no-restart`);
  await waitFor(() => flatText(world.messages[0].at(-1)).includes('--after 8'), 'the new command');
  situations.removedKey(world);
  world.vault.overwrite(app, { [world.key]: 'kept', id: 'pasted' });
  leaveReceipt(world, app);
  await result;
  expect(world.cluster.restarted).toEqual([]);
});

test('a removed key outside the grant isn’t named', async () => {
  const { harness, vault, cluster, line } = await openWorld(routes.rotate);
  vault.put('private/keys', { a: 'a', N8N_ENCRYPTION_KEY: 'b' }, {}, 1);
  vault.overwrite('private/keys', { a: 'a' });
  cluster.add(externalSecret('media/second', ['private/keys'], { targetSecret: 'plex' }));
  const text = flatText(await inSlack(harness, await line(), mediaPerson));
  expect([text.includes('don’t have access to'), /N8N|private/.test(text)]).toEqual([true, false]);
});

test('an old button with --confirm shows the question', async () => {
  const world = await openWorld(routes['first values']);
  situations.runningSecret(world);
  await world.run(asButtonRequest(world.read(`${await world.line()} --confirm`)));
  expect(world.effects()).toBe(0);
});
