/** Writes to a path of which Vault keeps only one version. */

import { expect, onTestFinished, test } from 'vitest';
import { startBotWorld } from '../../support/bot-world.ts';
import { withApps } from './apps.ts';
import { ask, buttonsOf, pressAndSee } from './ask.ts';

const rotate = '/secret rotate media/web api-key';

async function open(settings: Readonly<Record<string, number>>) {
  const world = await startBotWorld({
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

test('Slack asks first, and a failure offers no rollback', async () => {
  const world = await open({ 'kv/config': 1 });
  world.kubernetes.setBehavior('media/web', { crashes: 'on new value' });
  const question = await ask(world, rotate);
  expect(question.text).toContain('keeps only one version');
  expect(world.vault.read('media/web')?.version).toBe(1);
  const { state, text, entry } = await pressAndSee(world, question.entry, 'Run anyway', { about: 'crashes' });
  expect(state).toBe('failure');
  expect(text).toContain('This change can’t be undone');
  expect([text, ...buttonsOf(entry).map(({ value }) => value)].join()).not.toContain('secret undo');
});

test('a higher limit of the path wins over that of the mount', async () => {
  const world = await open({ 'kv/config': 1, 'kv/metadata/media/web': 5 });
  expect((await ask(world, rotate)).state).toBe('success');
});
