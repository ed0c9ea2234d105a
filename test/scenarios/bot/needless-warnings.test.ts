/** Situations in which the bot must reach a verified result, or accept a request, instead of giving up. */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { manifest } from '../../unit/adapters/cluster.ts';
import { deployment } from '../../unit/adapters/other-holders/objects.ts';
import { ask } from './ask.ts';

let world: BotWorld;

beforeAll(async () => {
  world = await startBotWorld();
});

afterAll(() => world.close());

test('a value behind a template in a ConfigMap restarts its workloads, and is verified', async () => {
  const templateFrom = [{ configMap: { name: 'settings', items: [{ key: 'app.ini' }] } }];
  const template = { mergePolicy: 'Replace', templateFrom, data: { MODE: 'production' } };
  world.vault.write('media/wiki', { 'api-key': 'first-value-0001' }, 'setup');
  world.kubernetes.put(manifest('media/wiki', { target: { name: 'wiki', template } }));
  const containers = [{ name: 'app', image: 'wiki:1', envFrom: [{ secretRef: { name: 'wiki' } }] }];
  world.kubernetes.put(deployment('media/wiki', { containers }));
  await expect
    .poll(async () => (await ask(world, '/secret status media/wiki')).text, { timeout: 30_000 })
    .toMatch(/Ready.*Deployment media\/wiki/s);
  const restarts = () => world.kubernetes.object('Deployment', 'media', 'wiki').metadata.generation - 1;
  const rotate = '/secret rotate media/wiki api-key --location vault-only';
  expect((await ask(world, rotate)).text).toMatch(/^✅/);
  expect(restarts()).toBe(1);
});

test('a certificate can have the documented number of DNS names', async () => {
  const names = Array.from({ length: 101 }, (_, index) => `h${index}.example.org`);
  const request = async (values: readonly string[]) =>
    (
      await ask(
        world,
        `/secret new network/many --category certificate ${values.map((each) => `--dns=${each}`).join(' ')}`,
      )
    ).text;
  expect(await request(names)).toContain('at most 100 entries');
  expect(await request([names.slice(0, 20).join(',')])).toContain(
    'has an entry that is longer than 253 characters',
  );
  expect(await request(names.slice(1))).toContain('waiting for approval');
});

test('a rotation is verified although the watches dropped just before it', async () => {
  world.kubernetes.dropWatches();
  world.kubernetes.dropConnections();
  expect((await ask(world, '/secret rotate media/jellyfin api-key')).text).toMatch(/^✅/);
});
