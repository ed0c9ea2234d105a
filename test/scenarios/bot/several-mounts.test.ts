import { afterEach, expect, test } from 'vitest';
import {
  appState,
  type FleetWorld,
  sealVault,
  startFleetWorld,
  untilLoaded,
} from '../../support/fleet-world.ts';
import { until, untilPasses } from '../../support/until.ts';
import { ask, pressAndSee } from './ask.ts';

let world: FleetWorld;

afterEach(() => world.close());

const shapes = ['shared-vault', 'vault-per-cluster', 'mount-per-cluster'] as const;

test.each(shapes)('list, status and a leak cover both clusters with %s', async (shape) => {
  world = await startFleetWorld({ shape });
  const list = await ask(world, '/secret list media');
  expect(list.text).toMatch(
    /staging:media\/jellyfin[^]*production:media\/jellyfin|production:media\/jellyfin[^]*staging:media\/jellyfin/,
  );
  expect((await ask(world, '/secret list staging:')).text).not.toContain('production:');

  const before = [appState(world.staging), appState(world.production)];
  const leak = await ask(world, '/secret leaked media/jellyfin --confirm');
  expect([appState(world.staging), appState(world.production)]).toEqual(
    before.map(({ version }) => ({ version: version + 1, synced: true, restarts: 1 })),
  );
  expect(leak.state).toBe('success');
  expect(leak.text.match(/(?<=✓ api-key in )\S+/g)).toEqual(
    shape === 'shared-vault' ? ['media/jellyfin'] : ['staging:media/jellyfin', 'production:media/jellyfin'],
  );
  const status = await ask(world, '/secret status media/jellyfin', { about: 'newest version' });
  expect(status.state).toBe('success');
});

test.each(shapes)('a namespace is scheduled and rotated in both clusters with %s', async (shape) => {
  world = await startFleetWorld({ shape });
  await untilLoaded(world);
  const preview = await ask(world, '/secret policy media/* --every 90d --auto');
  const saved = await pressAndSee(world, preview.entry, 'Save policy', { about: 'Scheduled' });
  // One ExternalSecret is pinned to a version.
  expect(saved.state).toBe('warning');
  expect(saved.text).toContain('Scheduled, but can’t be rotated yet: 1 key');
  const list = await ask(world, '/secret list jelly');
  expect(list.text).not.toContain('doesn’t manage');
  const rotation = await ask(world, '/secret rotate media/jellyfin');
  for (const cluster of ['staging', 'production'])
    expect(list.text).toMatch(new RegExp(`${cluster}:media/jellyfin +~?\\d+d +.* yes +1`));
  expect(rotation.entry.blocks.map((block) => block['text']?.text).join('\n')).toMatch(
    /^✓ staging: .*\n✓ production: /m,
  );
});

test('a key is classified in only one of two Vaults', async () => {
  world = await startFleetWorld({ shape: 'vault-per-cluster' });
  await untilLoaded(world);
  const { staging, production } = world;
  for (const { vault } of [staging, production])
    vault.write('media/jellyfin', { 'api-key': 'x', host: 'y' }, 'test');
  await ask(world, '/secret classify media --set staging:kv/media/jellyfin/host=not-secret');
  expect(staging.vault.custom('media/jellyfin')['chatelaine-locations']).toContain('host=not-secret');
  expect(production.vault.custom('media/jellyfin')['chatelaine-locations']).not.toContain('host');
});

test('status shows staging while the Vault of production is sealed', async () => {
  world = await startFleetWorld({ shape: 'vault-per-cluster' });
  sealVault(world.production.vault);
  const status = await ask(world, '/secret status media/jellyfin', { about: 'its own value' });
  expect(status.state).toBe('warning');
  expect(status.text).toContain('staging:media/jellyfin');
});

test('a leak names a cluster that was never reachable', async () => {
  world = await startFleetWorld({ shape: 'vault-per-cluster' });
  world.staging.link.cut('refused');
  const bot = await world.restart();
  await until('the bot to be ready', () => bot.problems().length === 0);
  const leak = await ask(world, '/secret leaked media/jellyfin --confirm', { about: 'leaked value' });
  expect(leak.state).toBe('warning');
  expect(leak.text).toContain('cluster staging');

  const rotation = await ask(world, '/secret rotate media/radarr', { about: 'not rotated' });
  expect(rotation.text).toContain('has no current data from cluster staging');
});

test('a version that was verified before staging was added is not trusted there', async () => {
  world = await startFleetWorld();
  const alone = await world.restart({
    clusters: undefined,
    grants: [{ to: ['*'], may: ['read', 'rotate'], namespaces: ['*'] }],
  });
  await until('the bot to be ready', () => alone.problems().length === 0);
  expect((await ask(world, '/secret rotate media/jellyfin api-key')).state).toBe('success');

  const both = await world.restart();
  await until('the bot to be ready', () => both.problems().length === 0);
  const status = await ask(world, '/secret status media/jellyfin');
  expect(status.text).toMatch(/Deployment staging:media\/jellyfin.* still using an older value/);

  expect((await ask(world, '/secret sync media/jellyfin')).state).toBe('success');
  expect(appState(world.staging)).toMatchObject({ synced: true, restarts: 1 });
  expect((await ask(world, '/secret history media/jellyfin')).text).toMatch(/v8: .*last delivered version/);
});

test('an unread path is found in the Vault of another cluster', async () => {
  world = await startFleetWorld({ shape: 'vault-per-cluster' });
  await untilLoaded(world);
  world.production.vault.write('old/shop', { 'left-over': 'x' }, 'test');
  expect((await ask(world, '/secret list --unread')).text).toContain('left-over');
  expect((await ask(world, '/secret status old/shop')).text).toContain('left-over');
  expect((await ask(world, '/secret list staging: --unread')).text).not.toContain('left-over');
});

test.each(shapes)(
  'status names the workloads of a pruned ExternalSecret in both clusters with %s',
  async (shape) => {
    world = await startFleetWorld({ shape });
    await untilLoaded(world);
    for (const { kubernetes, vault } of [world.staging, world.production]) {
      vault.write('media/jellyfin-secret', { 'left-over': 'x' }, 'test');
      kubernetes.remove('ExternalSecret', 'media', 'jellyfin');
    }
    await untilPasses(async () =>
      expect((await ask(world, '/secret list media')).text).not.toMatch(/media\/jellyfin {2}/),
    );
    const { state, text } = await ask(world, '/secret status media/jellyfin-secret');
    expect(state).toBe('failure');
    expect(text).toMatch(/Deployment staging:media\/jellyfin [^]*Deployment production:media\/jellyfin /);
  },
);
