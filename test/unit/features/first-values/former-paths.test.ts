import { expect, onTestFinished, test, vi } from 'vitest';
import { copySourcePatch, readCopySources } from '../../../../src/keys/metadata/copy-sources.ts';
import { readLocations } from '../../../../src/keys/metadata/locations.ts';
import { reportedKeys } from '../../../../src/keys/metadata/values/leak-reports.ts';
import { leaveReceipt } from '../../../support/by-hand.ts';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { fault } from '../../../support/fake-vault.ts';
import { admin, canary, clock, shell } from '../../../support/harness.ts';
import { inSlack } from '../../../support/in-slack.ts';
import { waitFor } from '../../../support/until.ts';
import { flat, old, openDeletedApp, person, timeOf } from '../unread-paths/deleted-app.ts';
import { call, openNewApp, waitingSecret } from './new-app.ts';

const app = 'store/shop-web';

async function openMoved({ name = app, reads = [`${name}#SESSION_SECRET`], ...options } = {}) {
  const world = await openDeletedApp(options);
  world.cluster.add(waitingSecret(name, reads));
  return world;
}

test.each([admin, shell])('the old values come first for $surface', async (actor) => {
  const { ask } = await openMoved();
  const { lines, actions } = await ask(`secret new ${app}`, actor);
  expect([lines[0], actions[0].label]).toEqual([expect.stringContaining(old), `Copy from kv/${old}`]);
});

const renamed = 'store/handbook';

test('a renamed app is offered the path that has its keys, and both choices ask first', async () => {
  const { ask, harness, operations, vault } = await openMoved({ name: renamed });
  const start = vi.spyOn(operations, 'start').mockResolvedValue({ state: 'info', title: 'Started' });
  const offer = await ask(`secret new ${renamed}`);
  expect(offer.lines[0]).toMatch(/kv\/apps\/shop.*Only the key names match/);
  expect(flat(await inSlack(harness, offer.actions[1].command.line))).toContain('the same key names');
  const question = await inSlack(harness, offer.actions[0].command.line);
  expect(question.title).toBe(`Is ${renamed} the app that read kv/${old}?`);
  expect(start).not.toHaveBeenCalled();
  await inSlack(harness, question.actions[0].command.line);
  expect(start.mock.lastCall[0].state.from.path).toBe(old);
  expect(vault.writes).not.toContain(`create ${renamed}`);
});

test('saying that the path is the app’s doesn’t answer for its running Secret', async () => {
  const { harness, cluster } = await openMoved({ name: renamed });
  cluster.run(workload(renamed));
  const question = await inSlack(harness, `secret new ${renamed} --from ${old}`);
  const start = vi.spyOn(harness.operations, 'start').mockResolvedValue({ state: 'info', title: 'Started' });
  expect((await inSlack(harness, question.actions[0].command.line)).title).toContain('any running value');
  expect(start).not.toHaveBeenCalled();
});

/** The workload stays, and its pod has started with the Secret that the old path's reader made. */
async function openReplaced(options = {}) {
  const world = await openMoved(options);
  world.cluster.run(workload(app));
  world.cluster.containers.set(app, { references: [{ secret: 'shop', readAt: 'container-start' }] });
  return world;
}

test('the app’s own old path comes before its old Secret, and its copy needs no answer', async () => {
  const { ask, harness, operations } = await openReplaced();
  const start = vi.spyOn(operations, 'start').mockResolvedValue({ state: 'info', title: 'Started' });
  const { actions } = await ask(`secret new ${app}`);
  expect(actions.slice(0, 2).map(({ label }) => label)).toEqual([
    `Copy from kv/${old}`,
    'Copy its values into Vault',
  ]);
  expect((await inSlack(harness, actions[0].command.line)).title).toBe('Started');
  expect(start.mock.lastCall[0].state.from.path).toBe(old);
});

test('a leak and a mark also follow a copy of the Secret that the old path’s reader made', async () => {
  const { ask, harness, vault, messages, cluster } = await openReplaced({
    custom: { 'chatelaine-encryption-keys': 'SESSION_SECRET=yes' },
    before: (each) => each.ask('secret leaked store/shop SESSION_SECRET --confirm'),
  });
  const { length } = messages;
  const result = ask(`secret new ${app} --copy`);
  await waitFor(() => messages.length > length, 'the command');
  cluster.containers.delete(app);
  vault.overwrite(app, { SESSION_SECRET: canary });
  leaveReceipt(harness, app);
  expect(await result).toMatchObject({ state: 'warning', title: expect.stringContaining('a leaked value') });
  const marks = readLocations(await vault.metadata(app, call), ['SESSION_SECRET']);
  expect(marks.get('SESSION_SECRET')).toBe('encryption-key');
});

test.each([
  ['lacks a key', ['SESSION_SECRET', 'JWT_SECRET'], 0, admin],
  ['lost its reader two days ago', ['SESSION_SECRET'], 2, admin],
  ['is outside the grant', ['SESSION_SECRET'], 0, person('no-paths')],
])('a path with another name isn’t named if it %s', async (_why, keys, day, actor) => {
  const { ask } = await openMoved({ name: renamed, reads: keys.map((key) => `${renamed}#${key}`) });
  const now = vi.spyOn(clock, 'now').mockReturnValue(timeOf(day));
  onTestFinished(() => now.mockRestore());
  const text = JSON.stringify(await ask(`secret new ${renamed}`, actor));
  expect(text).toContain('SESSION_SECRET');
  expect(text).not.toContain(old);
});

test('a path with other keys isn’t suggested, and a failed list is mentioned', async () => {
  const { ask, vault } = await openMoved({ keys: ['other'] });
  vault.fails.set('list', fault('vault-denied'));
  const text = flat(await ask(`secret new ${app}`));
  expect(text).not.toContain(old);
  expect(text).toContain('couldn’t check every other path');
});

test('if the search gets no answer, the bot asks before it generates a value', async () => {
  const { ask, cluster, harness, vault } = await openMoved({ keys: ['other'] });
  cluster.run(workload(app, { ready: 0 }));
  cluster.containers.set(app, { runningSince: undefined, startError: 'config-error' });
  const list = vault.list.bind(vault);
  vault.list = async (folder) =>
    folder === '' ? [...(await list()), 'slow/'] : Promise.reject(fault('vault-unreachable'));
  const { command } = (await ask(`secret new ${app}`)).actions[0];
  expect((await inSlack(harness, command.line)).title).toBe(
    `Can’t tell whether ${app} was moved. Is it new?`,
  );
  expect(vault.writes).not.toContain(`create ${app}`);
  const start = vi.spyOn(harness.operations, 'start').mockResolvedValue({ state: 'info', title: 'Started' });
  await harness.runAnyway(command, shell);
  expect(start.mock.lastCall[0].notes).toContainEqual({ code: 'former-paths-unchecked', names: [] });
});

test.each(['no-paths', 'other-paths'])('a grant with %s neither shows nor copies the path', async (id) => {
  const { ask } = await openMoved();
  expect(JSON.stringify(await ask(`secret new ${app}`, person(id)))).not.toContain(old);
  const copy = async (from) => flat(await ask(`secret new ${app} --from ${from}`, person(id)));
  expect(await copy(old)).toBe(await copy('apps/none'));
});

test.each([
  ['the same namespace', {}, undefined],
  ['another namespace', { name: 'media/shop' }, admin.id],
  ['a namespace that never synced it', { secret: { secretHolds: 'earlier-spec' } }, admin.id],
  [
    'a namespace with its own store',
    { before: ({ cluster }) => cluster.pointing.push({ namespace: 'store' }) },
    admin.id,
  ],
  [
    'a path that others read',
    { before: ({ cluster }) => cluster.add(waitingSecret('media/spy', [app])) },
    admin.id,
  ],
])('a copy to %s only goes to a channel if the path was its own', async (_what, options, user) => {
  const { harness, operations } = await openMoved(options);
  const start = vi.spyOn(operations, 'start').mockResolvedValue({ state: 'info', title: 'Started' });
  await inSlack(harness, `secret new ${options.name ?? app} --from ${old} --checked`);
  const [{ replyTo, state }] = start.mock.lastCall;
  expect(replyTo).toEqual({ surface: 'slack', user });
  expect(state.command).toContain(' SESSION_SECRET --after 0 --from kv/');
});

test.each([
  [['new/cache#SESSION_SECRET', 'new/shop#SESSION_SECRET'], ['new/shop']],
  [['new/cache', 'new/shop'], ['new/shop']],
  [
    ['new/a#SESSION_SECRET', 'new/b#STRIPE_API_KEY'],
    ['new/a', 'new/b'],
  ],
  [['new/a', 'new/b'], undefined],
])('an app that reads %j gets each value at one path only', async (reads, expected) => {
  const { ask, operations } = await openMoved({ reads });
  const start = vi.spyOn(operations, 'start').mockResolvedValue({ state: 'info', title: 'Started' });
  const text = flat(await ask(`secret new ${app} --from ${old}`, shell));
  expect(start.mock.lastCall?.[0].state.paths.map(({ path }) => path)).toEqual(expected);
  expect(text).toContain(expected ? 'Started' : 'can’t tell which');
});

test('a copy that can’t be checked says so', async () => {
  const { ask, vault } = await openMoved({ secret: { secretHolds: 'earlier-spec' } });
  vault.fails.set('list', fault('vault-unreachable'));
  expect(flat(await ask(`secret new ${app} --from ${old}`))).toContain('couldn’t check every other path');
});

test('only open leaks and restrictive marks follow the copy', async () => {
  const keys = ['STRIPE_API_KEY', 'SESSION_SECRET', 'host', 'seed'];
  const { ask, vault, messages, replies } = await openMoved({
    keys,
    reads: [app],
    custom: {
      'chatelaine-locations': 'STRIPE_API_KEY=external,SESSION_SECRET=vault-only,host=not-secret',
      'chatelaine-encryption-keys': 'seed=yes',
    },
    before: (harness) => harness.ask('secret leaked store/shop STRIPE_API_KEY --confirm'),
  });
  const { length } = messages;
  const result = ask(`secret new ${app} --from ${old}`);
  await waitFor(() => messages.length > length, 'the command');
  vault.overwrite(app, Object.fromEntries(keys.map((key) => [key, canary])));
  leaveReceipt({ vault, messages }, app);
  await result;
  expect([...replies.values()].map(flat).join()).toContain('a leaked value');
  expect(Object.fromEntries(readLocations(await vault.metadata(app, call), keys))).toEqual({
    STRIPE_API_KEY: 'external',
    seed: 'encryption-key',
  });
  expect(flat(await ask(`secret status ${app}`))).toMatch(/STRIPE_API_KEY.*leak|leak.*STRIPE_API_KEY/i);
});

test('a leak also follows a copy that nobody confirmed', async () => {
  const { ask, vault, messages } = await openMoved({
    before: (each) => each.ask('secret leaked store/shop SESSION_SECRET --confirm'),
  });
  const { length } = messages;
  const result = ask(`secret new ${app} --from ${old}`);
  await waitFor(() => messages.length > length, 'the command');
  vault.overwrite(app, { SESSION_SECRET: canary });
  await waitFor(() => JSON.stringify(messages).includes('appeared'), 'the question');
  await ask(/secret set --answer \w+-cancel/.exec(JSON.stringify(messages))[0]);
  expect((await result).title).toContain('Cancelled');
  expect(flat(await ask(`secret status ${app}`))).toMatch(/SESSION_SECRET.*leak|leak.*SESSION_SECRET/i);
});

test('the copy of a leaked value isn’t green, and its source is recorded', async () => {
  const { ask, harness, vault, messages } = await openMoved({
    before: (each) => each.ask('secret leaked store/shop SESSION_SECRET --confirm'),
  });
  const { length } = messages;
  const result = ask(`secret new ${app} --from ${old}`);
  await waitFor(() => messages.length > length, 'the command');
  vault.overwrite(app, { SESSION_SECRET: canary });
  leaveReceipt(harness, app);
  expect(await result).toMatchObject({ state: 'warning', title: expect.stringContaining('a leaked value') });
  expect(readCopySources(await vault.metadata(app, call))).toMatchObject([
    { path: old, keys: ['SESSION_SECRET'] },
  ]);
});

test.each([
  ['an admin', admin, '', ['SESSION_SECRET'], `copied from kv/${old}, so the report covers`],
  ['a grant without the path', person('no-paths'), '', [], 'copied from another path, and may still'],
  ['another key', admin, 'STRIPE_API_KEY', [], undefined],
])('a leak is followed to the source of a copy: %s', async (_what, actor, key, reported, words) => {
  const { ask, vault, cluster } = await openDeletedApp();
  const source = { path: old, sourceVersion: 2, keys: ['SESSION_SECRET'] };
  const custom = copySourcePatch({ custom: {}, currentVersion: 1 }, source);
  vault.put(app, { SESSION_SECRET: canary, STRIPE_API_KEY: canary }, custom, 1);
  cluster.add(externalSecret(app, [app]));
  const preview = flat(await ask(`secret leaked ${app} ${key}`, actor));
  expect(reportedKeys(await vault.metadata(old, call))).toEqual([]);
  const result = flat(await ask(`secret leaked ${app} ${key} --confirm`, actor));
  for (const text of [preview, result])
    expect(text.includes(words ?? 'copied from'), text).toBe(words !== undefined);
  expect(reportedKeys(await vault.metadata(old, call))).toEqual(reported);
});

test('a source without a remembered reader is named, but not reported', async () => {
  const { ask, vault, cluster } = await openDeletedApp({ secret: { secretHolds: 'earlier-spec' } });
  const source = { path: old, sourceVersion: 2, keys: ['SESSION_SECRET'] };
  vault.put(app, { SESSION_SECRET: canary }, copySourcePatch({ custom: {}, currentVersion: 1 }, source), 1);
  cluster.add(externalSecret(app, [app]));
  expect(flat(await ask(`secret leaked ${app}`))).toMatch(/copied from kv\/apps\/shop.*report it separately/);
  await ask(`secret leaked ${app} --confirm`);
  expect(reportedKeys(await vault.metadata(old, call))).toEqual([]);
});

test('a copy says so if a leak’s record is unreadable', async () => {
  const { ask, vault, messages, replies, leases } = await openMoved({
    before: (harness) => harness.ask('secret leaked store/shop STRIPE_API_KEY --confirm'),
  });
  const [name, lease] = [...leases.stored].find(([each]) => each.startsWith('leak-'));
  leases.stored.set(name, { ...lease, annotations: { ...lease.annotations, 'chatelaine.dev/record': '{}' } });
  const { length } = messages;
  const result = ask(`secret new ${app} --from ${old}`);
  await waitFor(() => messages.length > length, 'the command');
  vault.overwrite(app, { SESSION_SECRET: canary });
  leaveReceipt({ vault, messages }, app);
  await result;
  expect([...replies.values()].map(flat).join()).toContain('couldn’t check whether');
});

test.each([
  ['a copy', ({ offer }) => offer('--copy')],
  ['first values', ({ provide }) => provide()],
  ['set', ({ harness }) => harness.ask('secret set media/sonarr token')],
])('the wait for %s ends when its ExternalSecret is deleted', async (_what, begin) => {
  const world = openNewApp(['#STRIPE_API_KEY']);
  const result = begin(world);
  await waitFor(() => world.lastCard() !== undefined, 'the command');
  world.harness.cluster.external.clear();
  expect(flat(await result)).toContain('ExternalSecret was deleted');
});
