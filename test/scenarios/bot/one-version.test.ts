/** Writes to a path of which Vault keeps only one version. */

import { expect, onTestFinished, test } from 'vitest';
import { startBotWorld } from '../../support/bot-world.ts';
import { withApps } from './apps.ts';
import { ask, buttonsOf, pressAndSee } from './ask.ts';

const rotate = '/secret rotate media/web api-key';

async function open(settings: Readonly<Record<string, number>>, version = '2.7.3') {
  const world = await startBotWorld({
    vaultRelease: { product: 'openbao', version },
    ...withApps([{ name: 'web' }]),
    worker: true,
    limits: { rolloutSeconds: 120, syncSeconds: 120 },
  });
  onTestFinished(() => world.close());
  for (const [path, limit] of Object.entries(settings)) {
    const headers = { 'x-vault-token': world.vault.rootToken, 'content-type': 'application/json' };
    const body = JSON.stringify({ max_versions: limit });
    expect((await fetch(`${world.vault.url}/v1/${path}`, { method: 'POST', headers, body })).ok).toBe(true);
  }
  return world;
}

test.each([{ 'kv/config': 1 }, { 'kv/config': 500, 'kv/metadata/media/web': 1 }])(
  'Slack asks first, and a failure offers no rollback: %j',
  async (settings) => {
    const world = await open(settings);
    world.kubernetes.setBehavior('media/web', { crashes: 'on new value' });
    const question = await ask(world, rotate);
    expect(question.text).toContain('keeps only one version');
    expect(world.vault.read('media/web')?.version).toBe(1);
    const { state, text, entry } = await pressAndSee(world, question.entry, 'Run anyway', {
      about: 'crashes',
    });
    expect(state).toBe('failure');
    expect(text).toContain('This change can’t be undone');
    expect([text, ...buttonsOf(entry).map(({ value }) => value)].join()).not.toContain('secret undo');
  },
);

test('a higher limit of the path wins over that of the mount', async () => {
  const world = await open({ 'kv/config': 1, 'kv/metadata/media/web': 5 });
  expect((await ask(world, rotate)).state).toBe('success');
});

test('an upgrade makes the path’s limit count at once, also for an undo', async () => {
  const world = await open({ 'kv/config': 500, 'kv/metadata/media/web': 1 }, '2.7.2');
  world.vault.write('media/web', { 'api-key': 'second' }, 'admin');
  expect((await ask(world, `${rotate} --dry-run`)).text).not.toContain('keeps only one version');
  world.vault.upgrade({ product: 'openbao', version: '2.7.3' });
  for (const line of [rotate, '/secret undo media/web --version 1'])
    expect((await ask(world, line)).text).toContain('keeps only one version');
  expect(world.vault.versions('media/web').map(({ version }) => version)).toEqual([2, 1]);
});
