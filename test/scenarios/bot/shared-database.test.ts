/** Only an explicit confirmation allows the rotation of a database password that another cluster only reads. */

import { expect, onTestFinished, test } from 'vitest';
import { type FleetWorld, startFleetWorld } from '../../support/fleet-world.ts';
import { ask } from './ask.ts';

const rotate = '/secret rotate home/paperless db-password';
const policy = '/secret policy home/paperless db-password --location';

async function untilShown(world: FleetWorld, line: string, text: string): Promise<void> {
  await expect
    .poll(async () => (await ask(world, line)).text, { timeout: 30_000, interval: 300 })
    .toContain(text);
}

/** Starts two clusters. Only production uses the password, which by default has no location. */
async function start(custom: object = { owner: 'home' }): Promise<FleetWorld> {
  const world = await startFleetWorld({
    limits: { rolloutSeconds: 60, syncSeconds: 60, pauseSeconds: 0 },
  });
  onTestFinished(() => world.close());
  await fetch(`${world.vault.url}/v1/kv/metadata/home/paperless`, {
    method: 'POST',
    headers: { 'x-vault-token': world.vault.rootToken },
    body: JSON.stringify({ custom_metadata: custom }),
  });
  await untilShown(world, '/secret list media', 'staging:media/jellyfin');
  return world;
}

async function readInStaging(world: FleetWorld): Promise<void> {
  const { kubernetes } = world.staging;
  const reader = structuredClone(kubernetes.object('ExternalSecret', 'media', 'jellyfin'));
  const key = 'db-password';
  reader.spec.data = [{ secretKey: 'api-key', remoteRef: { key: 'kv/data/home/paperless', property: key } }];
  kubernetes.put(reader);
  await untilShown(world, '/secret uses home/paperless db-password', 'staging:media/jellyfin');
}

function version({ vault }: FleetWorld): number | undefined {
  return vault.read('home/paperless')?.version;
}

test('a location that a rotation saved confirms nothing, but the suggested command does', async () => {
  const world = await start();
  await ask(world, `${rotate} --location vault-only`);
  await readInStaging(world);
  const refusal = await ask(world, rotate);
  expect(version(world)).toBe(5);

  const [suggested = ''] = /\/secret policy[\w :/-]+/.exec(refusal.text) ?? [];
  expect((await ask(world, suggested)).text).toMatch(/staging.*database/);
  await ask(world, rotate);
  expect(version(world)).toBe(6);
});

test('a policy confirms nothing without --shared-database, or before the other cluster reads the password', async () => {
  const world = await start();
  await ask(world, `${policy} vault-only --shared-database`);
  await readInStaging(world);
  await ask(world, `${policy} vault-only`);
  expect((await ask(world, rotate)).text).toContain('locked out');
  expect(version(world)).toBe(4);
});

test('another location withdraws the confirmation', async () => {
  const world = await start();
  await readInStaging(world);
  for (const location of ['vault-only --shared-database', 'shared', 'vault-only'])
    await ask(world, `${policy} ${location}`);
  expect((await ask(world, rotate)).text).toContain('locked out');
  expect(version(world)).toBe(4);
});

test('confirming that a password is not an encryption key says nothing about databases', async () => {
  const world = await start();
  await readInStaging(world);
  // The button that answers the question stays on the message, so it can be pressed twice.
  for (const location of ['encryption-key', 'vault-only --confirm', 'vault-only --confirm'])
    await ask(world, `${policy} ${location}`);
  expect((await ask(world, rotate)).text).toContain('locked out');
});

test('nothing is confirmed for a key that is not a database password yet', async () => {
  const world = await start();
  const answer = await ask(
    world,
    '/secret policy media/jellyfin api-key --location vault-only --shared-database',
  );
  expect(answer.state).toBe('warning');
  expect(answer.text).toContain('No shared database was recorded');
});

test('the answer is a warning if only one of two keys could be confirmed', async () => {
  const world = await start();
  await readInStaging(world);
  const answer = await ask(
    world,
    '/secret policy home/paperless db-password secret-key --location vault-only --shared-database --confirm',
  );
  expect(answer.state).toBe('warning');
  expect(answer.text).toContain('share the database that db-password belongs to');
  expect(answer.text).toContain('No shared database was recorded for secret-key');
});

test('a confirmation doesn’t cover a cluster that was unreachable', async () => {
  const world = await start();
  await readInStaging(world);
  world.staging.link.cut('refused');
  await untilShown(world, '/secret status media/prowlarr', 'has no current data from cluster staging');
  const answer = await ask(world, `${policy} vault-only --shared-database`);
  expect(answer.state).toBe('warning');
  expect(answer.text).toContain('No shared database was recorded');
});

test('--shared-database is refused with any other location', async () => {
  const answer = await ask(await start(), `${policy} shared --shared-database`);
  expect(answer.text).toContain('--shared-database requires --location vault-only');
});

// Users have this metadata in their Vaults, so its name and format must not change.
test('a stored confirmation allows the rotation', async () => {
  const world = await start({
    'chatelaine-locations': 'db-password=vault-only',
    'chatelaine-shared-databases': 'db-password=staging',
  });
  await readInStaging(world);
  await ask(world, rotate);
  expect(version(world)).toBe(5);
});

test.each([
  ['another cluster', 'vault-only', 'dev'],
  ['a key whose location an older release changed', 'shared', 'staging'],
])('a confirmation for %s doesn’t count', async (_, location, cluster) => {
  const world = await start({
    'chatelaine-locations': `db-password=${location}`,
    'chatelaine-shared-databases': `db-password=${cluster}`,
  });
  await readInStaging(world);
  expect((await ask(world, rotate)).text).toContain('locked out');
});

test.each([
  ['a rotation', `${rotate} --location vault-only`, `${policy} vault-only`],
  ['a confirmation', `${policy} vault-only`, `${policy} vault-only --shared-database`],
])('naming a cluster doesn’t skip the search for a database that %s recorded', async (_, first, second) => {
  const world = await start();
  await ask(world, first);
  await readInStaging(world);
  await ask(world, second);
  const before = version(world);
  // The bot now sees what it would see if the database were in the unreachable cluster.
  for (const { metadata } of world.kubernetes.objects('Cluster'))
    world.kubernetes.remove('Cluster', metadata.namespace, metadata.name);
  world.staging.link.cut('refused');
  await untilShown(world, '/secret status media/prowlarr', 'has no current data from cluster staging');
  const answer = await ask(world, '/secret rotate production:home/paperless db-password');
  expect(version(world)).toBe(before);
  expect(answer.text).toContain('whether a database');
});
