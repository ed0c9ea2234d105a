/** A commit mistypes the path of an app that has synced. */

import { expect, test } from 'vitest';
import { externalSecret, objectName, workload } from '../../../support/fake-cluster.ts';
import { fault } from '../../../support/fake-vault.ts';
import { inSlack } from '../../../support/in-slack.ts';
import { wordsOf } from '../../../support/read-card.ts';
import { flat, old, openDeletedApp, person } from '../unread-paths/deleted-app.ts';

const app = 'store/shop';
const hint = `Did you mean kv/${old}, which no ExternalSecret reads?`;

async function openMistyped({ name = app, read = 'apps/shpo#SESSION_SECRET', ...more } = {}) {
  const world = await openDeletedApp();
  const ready = { status: 'False', reason: 'SecretSyncedError', message: 'no data' };
  const fields = { ready, syncedResourceVersion: '1-abc', isPlain: true, secretHolds: 'earlier-spec' };
  world.cluster.add(externalSecret(name, [read], { ...fields, ...more }));
  world.cluster.run(workload(name));
  const failure = { group: 'missing', bySeal: false, description: 'no path', noSecret: false };
  world.cluster.failed = [{ ...objectName(name), ...failure, lacksValue: true }];
  return world;
}

test.each([
  ['status', 'apps/shpo'],
  ['status', 'apps/shpo#SESSION_SECRET'],
  ['new', 'apps/shpo'],
  ['new', 'apps/shpo#SESSION_SECRET'],
])('%s names the existing path first, for %s', async (command, read) => {
  const { ask } = await openMistyped({ read });
  expect((await ask(`secret ${command} ${app}`)).lines[0]).toContain(hint);
});

test.each([`secret status ${app}`, 'secret todo'])('%s still warns of the last copy', async (line) => {
  const { ask } = await openMistyped();
  expect(wordsOf(await ask(line))).toMatch(/Unless the path apps\/shpo is mistyped, .* has the last copy/);
});

test('the hint lifts no guard', async () => {
  const { harness, vault } = await openMistyped();
  const question = await inSlack(harness, `secret rotate ${app} SESSION_SECRET`);
  expect(flat(question)).toContain('has the last copy');
  expect(vault.writes).toEqual([]);
});

test.each([
  ['owner', true],
  ['no-paths', false],
])('the path is only named if a grant covers it: %s', async (id, isNamed) => {
  const { ask } = await openMistyped();
  const text = flat(await ask(`secret status ${app}`, person(id)));
  expect(text).toContain('has the last copy');
  expect(text.includes(old)).toBe(isNamed);
});

test.each([
  ['the spec hasn’t changed', { secretHolds: undefined }],
  ['only the key names match', { name: 'store/handbook', read: 'apps/handbook#SESSION_SECRET' }],
])('no path is suggested if %s', async (_case, options) => {
  const { ask } = await openMistyped(options);
  for (const command of ['status', 'new'])
    expect(flat(await ask(`secret ${command} ${options.name ?? app}`))).not.toContain('Did you mean');
});

test('a path whose newest version was deleted isn’t mistyped', async () => {
  const { ask, vault } = await openMistyped();
  vault.put('apps/shpo', { SESSION_SECRET: 'x' });
  vault.store.entry('apps/shpo').versions.get(7).deletedAt = 1;
  expect(flat(await ask(`secret status ${app}`))).not.toMatch(/mistyped|Did you mean/);
});

test('a new key in an existing path gets no hint', async () => {
  const { ask, vault } = await openMistyped();
  vault.put('apps/shpo', { other: 'x' });
  expect(flat(await ask(`secret new ${app}`))).not.toContain('Did you mean');
});

test('the status needs no listing of the mount', async () => {
  const { ask, vault } = await openMistyped();
  vault.fails.set('list', fault('vault-denied', 'permission denied'));
  expect(flat(await ask(`secret status ${app}`))).toContain(hint);
});

test('the status says so if its search for the right path was cut short', async () => {
  const { ask, vault } = await openMistyped({ name: 'store/handbook', read: 'apps/handbook#SESSION_SECRET' });
  const doubt = 'couldn’t check every other path';
  expect(flat(await ask('secret status store/handbook'))).not.toContain(doubt);
  vault.fails.set('list', fault('timeout', 'it timed out'));
  expect(flat(await ask('secret status store/handbook'))).toContain(doubt);
});
