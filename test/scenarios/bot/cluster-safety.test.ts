/** Several clusters must not cause a false success, a lock-out, a second write or a leaked name. */

import { expect, onTestFinished, test } from 'vitest';
import { people } from '../../../playground/slack/seed.ts';
import { addLoginsInTurn, setActiveUser } from '../../../playground/stand-in-scene.ts';
import {
  appState,
  type FleetWorld,
  type FleetWorldOptions,
  type MockCluster,
  startFleetWorld,
} from '../../support/fleet-world.ts';
import { until } from '../../support/until.ts';
import { ask, nextCard, runAnyway } from './ask.ts';

const rotate = '/secret rotate media/jellyfin api-key';

async function start(options: FleetWorldOptions = {}): Promise<FleetWorld> {
  const world = await startFleetWorld({
    ...options,
    limits: { rolloutSeconds: 60, syncSeconds: 60, ...options.limits },
  });
  onTestFinished(() => world.close());
  await untilShown(world, '/secret list media', 'staging:media/jellyfin');
  return world;
}

async function untilShown(world: FleetWorld, line: string, text: string): Promise<void> {
  await expect
    .poll(async () => (await ask(world, line)).text, { timeout: 30_000, interval: 300 })
    .toContain(text);
}

function change({ kubernetes }: MockCluster, kind: string, edit: (spec) => void): void {
  const object = structuredClone(kubernetes.object(kind, 'media', 'jellyfin'));
  edit(object.spec);
  kubernetes.put(object);
}

async function restart(world: FleetWorld, configuration?: object): Promise<void> {
  const bot = await world.restart(configuration);
  await until('the bot to be ready', () => bot.problems().length === 0);
}

/** Adds `media/wiki` to both clusters. Its ExternalSecret reads `data`, and its Deployment uses the whole Secret. */
async function addWiki(world: FleetWorld, spec: object, pod: object = {}): Promise<void> {
  const metadata = { namespace: 'media', name: 'wiki' };
  for (const { kubernetes } of [world.staging, world.production]) {
    const kv = kubernetes.object('ClusterSecretStore', undefined, 'vault');
    const vault = { ...kv.spec.provider.vault, path: 'database', version: 'v1' };
    kubernetes.put({ ...kv, metadata: { name: 'vault-database' }, spec: { provider: { vault } } });
    kubernetes.put({ apiVersion: 'external-secrets.io/v1', kind: 'ExternalSecret', metadata, spec });
    const containers = [{ name: 'app', image: 'wiki:1', envFrom: [{ secretRef: { name: 'wiki' } }] }];
    const template = { metadata: { labels: { app: 'wiki' } }, spec: { containers, ...pod } };
    kubernetes.put({
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata,
      spec: { replicas: 1, selector: { matchLabels: { app: 'wiki' } }, template },
    });
  }
  for (const cluster of ['staging', 'production'])
    await untilShown(world, '/secret uses media/wiki', `Deployment ${cluster}:media/wiki`);
}

function wikiPassword({ kubernetes }: MockCluster, key: string): string | undefined {
  return kubernetes.secretValue('media', 'wiki', key);
}

test('a password that an init container sets reaches production although staging is stuck', async () => {
  const world = await start();
  const envFrom = [{ secretRef: { name: 'wiki' } }];
  await addWiki(
    world,
    {
      secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
      data: [{ secretKey: 'INIT_POSTGRES_PASS', remoteRef: { key: 'media/preview', property: 'api-key' } }],
    },
    { initContainers: [{ name: 'init-db', image: 'ghcr.io/home-operations/postgres-init:17', envFrom }] },
  );
  world.staging.kubernetes.faults.stuckRollouts.add('media/wiki');
  world.production.kubernetes.faults.frozenExternalSecrets.add('media/wiki');
  await restart(world, { limits: { rolloutSeconds: 2, syncSeconds: 2, settleSeconds: 0, watchSeconds: 0 } });
  await untilShown(world, '/secret uses media/wiki', 'Deployment staging:media/wiki');
  const rotation = await ask(world, '/secret rotate media/wiki api-key');
  expect(rotation.text).not.toContain('hasn’t updated the remaining clusters');

  world.production.kubernetes.faults.frozenExternalSecrets.clear();
  await ask(world, '/secret sync media/wiki');
  expect(appState(world.production, 'wiki').restarts).toBe(1);
});

test('a static role’s password reaches production although staging is stuck, also in a later sync', async () => {
  const world = await start({ timing: { progressDeadlineMs: 600_000 }, limits: { rolloutSeconds: 2 } });
  const { database } = world.vault;
  database.create('wiki', 'wiki');
  await addWiki(world, {
    secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault-database' },
    data: [{ secretKey: 'password', remoteRef: { key: 'static-creds/wiki', property: 'password' } }],
  });
  world.staging.kubernetes.faults.stuckRollouts.add('media/wiki');
  expect((await ask(world, '/secret rotate staging:media/wiki')).text).toContain(
    'would keep the old password',
  );
  await ask(world, '/secret rotate media/wiki');
  expect(appState(world.production, 'wiki').restarts).toBe(1);

  database.rotate('wiki');
  await ask(world, '/secret sync media/wiki --restart');
  expect(database.accepts('wiki', wikiPassword(world.production, 'password'))).toBe(true);

  world.staging.link.cut('refused');
  await untilShown(world, '/secret status media/prowlarr', 'has no current data from cluster staging');
  expect((await ask(world, '/secret rotate media/wiki')).text).toContain('it would be locked out');
});

test('a user pair is switched once, in the mount that has its metadata', async () => {
  const world = await start({ shape: 'mount-per-cluster' });
  await addLoginsInTurn(world);
  // Both clusters use both mounts, and the one with the metadata comes second.
  await restart(world, {
    vault: { ...world.configuration.vault, mount: 'staging', otherMounts: ['kv'] },
    clusters: world.clusterEntries.map((entry) => ({ ...entry, mounts: undefined })),
  });
  const lastRotation = world.vault.database.credentials('wallabag-a')?.['last_vault_rotation'];
  const known = ['a', '7f3a9c2e', new Date().toISOString(), lastRotation, 'proven'].join('|');
  await setActiveUser(world, 'a', 'home/wallabag', { 'chatelaine-login': known });
  await untilShown(world, '/secret uses home/wallabag', 'Deployment production:home/wallabag');
  expect((await ask(world, '/secret list home')).text.match(/home\/wallabag/g)).toHaveLength(1);

  expect((await ask(world, '/secret sync home/wallabag --restart')).state).toBe('success');
  expect((await ask(world, '/secret rotate home/wallabag')).state).toBe('success');
  expect(world.kubernetes.secretValue('home', 'wallabag', 'username')).toBe('wallabag_b');
});

test('an undeclared key isn’t rotated while a cluster that reads it is unreachable', async () => {
  const world = await start();
  await fetch(`${world.vault.url}/v1/kv/metadata/media/jellyfin`, {
    method: 'POST',
    headers: { 'x-vault-token': world.vault.rootToken },
    body: '{"custom_metadata":{"owner":"media"}}',
  });
  world.staging.link.cut('refused');
  await untilShown(world, '/secret status media/prowlarr', 'has no current data from cluster staging');
  const answer = await ask(world, `${rotate} --location vault-only`);
  expect(answer.text).toContain('whether a database there uses this value');
  const named = await ask(
    world,
    '/secret rotate production:media/jellyfin api-key --location vault-only --confirm',
  );
  expect(named.text).toContain('whether a database there uses this value');
  expect(appState(world.production).version).toBe(7);
});

test('a vault-only key that an unreachable cluster reads is rotated only if the user names another cluster', async () => {
  const world = await start();
  world.staging.link.cut('refused');
  await untilShown(world, '/secret status media/prowlarr', 'has no current data from cluster staging');
  for (const target of ['media/jellyfin', 'staging:media/jellyfin']) {
    const refused = await ask(world, `/secret rotate ${target} api-key`);
    expect(refused.text).toMatch(/cluster staging, so it can’t tell whether a database there/);
  }
  expect(appState(world.production).version).toBe(7);
  expect((await runAnyway(world, '/secret rotate production:media/jellyfin api-key')).state).toBe('warning');
  expect(appState(world.production)).toMatchObject({ version: 8, synced: true });
});

test('a database password isn’t rotated if another cluster reads it without setting it', async () => {
  const world = await start();
  const readInStaging = async (property: string) => {
    change(world.staging, 'ExternalSecret', (spec) => {
      spec.data = [{ secretKey: 'api-key', remoteRef: { key: 'kv/data/home/paperless', property } }];
    });
    await untilShown(world, `/secret uses home/paperless ${property}`, 'staging:media/jellyfin');
  };
  const line = '/secret rotate home/paperless db-password';
  await readInStaging('db-password');
  for (const flags of ['', ' --location vault-only'])
    expect((await ask(world, line + flags)).text).toContain('luster staging also uses the database password');
  expect(world.vault.read('home/paperless')?.version).toBe(4);

  await readInStaging('secret-key');
  await expect
    .poll(async () => (await ask(world, line)).text, { timeout: 30_000 })
    .not.toContain('also uses the database password');
  expect(world.vault.read('home/paperless')?.version).toBe(5);

  await readInStaging('db-password');
  await ask(world, '/secret policy home/paperless db-password --location vault-only --shared-database');
  await ask(world, line);
  expect(world.vault.read('home/paperless')?.version).toBe(6);
});

test.each([
  ['one', () => ({ clusters: undefined })],
  ['two', ({ clusterEntries }: FleetWorld) => ({ clusters: clusterEntries.slice(1) })],
])(
  'a batch that was planned for %s of three clusters is not verified in the added ones',
  async (_, before) => {
    // The rollout must stay in progress until the bot has restarted, however long that takes.
    const world = await start({
      clusters: 3,
      timing: { progressDeadlineMs: 600_000 },
      limits: { rolloutSeconds: 600 },
    });
    const grants = [{ to: ['*'], may: ['read', 'rotate', 'sync'], namespaces: ['*'] }];
    const everywhere = grants.map((grant) => ({ ...grant, clusters: ['*'] }));
    const planned = before(world);
    await restart(world, { ...planned, grants: planned.clusters === undefined ? grants : everywhere });
    await untilShown(
      world,
      '/secret list media',
      planned.clusters ? 'staging-2:media/jellyfin' : 'media/jellyfin',
    );
    const { faults } = world.kubernetes;
    faults.stuckRollouts.add('media/jellyfin');
    const result = nextCard(world, { about: 'media/jellyfin' });
    void ask(world, '/secret rotate media/jellyfin,media/prowlarr --confirm').catch(() => undefined);
    await until('the restart', () => appState(world.production).restarts === 1);
    await restart(world, { grants: everywhere });
    faults.stuckRollouts.clear();
    const resumed = await result('the resumed batch');
    expect(resumed.state, resumed.text).toBe('warning');
    expect(resumed.text).toContain('• Chatelaine hasn’t checked cluster staging,');
    expect(resumed.text.includes('• Chatelaine hasn’t checked cluster staging-2,')).toBe(
      planned.clusters === undefined,
    );
  },
);

test('a rotation that is resumed after a cluster was added is not verified there', async () => {
  // The rollout must stay in progress until the bot has restarted, however long that takes.
  const world = await start({ timing: { progressDeadlineMs: 600_000 }, limits: { rolloutSeconds: 600 } });
  const grants = [{ to: ['*'], may: ['read', 'rotate', 'sync'], namespaces: ['*'] }];
  await restart(world, { clusters: undefined, grants });
  const { faults } = world.kubernetes;
  faults.stuckRollouts.add('media/jellyfin');
  const result = nextCard(world, { about: 'api-key' });
  void ask(world, rotate).catch(() => undefined);
  await until('the restart', () => appState(world.production).restarts === 1);
  await restart(world, { grants: grants.map((grant) => ({ ...grant, clusters: ['*'] })) });
  faults.stuckRollouts.clear();
  const resumed = await result('the resumed rotation');
  expect(resumed.state, resumed.text).toBe('warning');
  expect(resumed.text).toContain('cluster staging');

  await untilShown(world, '/secret status media/jellyfin', 'Deployment staging:media/jellyfin');
  expect((await ask(world, '/secret sync media/jellyfin')).state).toBe('success');
  expect(appState(world.staging)).toMatchObject({ synced: true, restarts: 1 });
});

test('a grant for production syncs there, and reveals no name in staging', async () => {
  const may = ['read', 'sync'];
  const grants = [
    { to: [people.admin], may: [...may, 'rotate'], namespaces: ['*'], clusters: ['*'] },
    { to: [people.requester], may, namespaces: ['*'] },
  ];
  const world = await start({ configuration: { grants } });
  const as = people.requester;
  const replyFor = async (name: string) => {
    const { text } = await ask(world, `/secret status media/${name}`, { as });
    return /there is no secret with that name/i.test(text) && !text.includes('staging');
  };
  expect([await replyFor('preview'), await replyFor('nothing')]).toEqual([true, true]);

  await runAnyway(world, '/secret rotate staging:media/jellyfin api-key');
  expect(appState(world.production).synced).toBe(false);
  await ask(world, '/secret sync media/jellyfin', { as });
  expect(appState(world.production).synced).toBe(true);
});

test('a path is written once if the clusters’ ExternalSecrets share only some paths', async () => {
  const world = await start({ limits: { pauseSeconds: 0 } });
  change(world.staging, 'ExternalSecret', ({ data }) =>
    data.push({ secretKey: 'radarr', remoteRef: { key: 'radarr', property: 'RADARR_API_KEY' } }),
  );
  await untilShown(world, '/secret status media/jellyfin', 'its own value');
  expect((await ask(world, rotate)).state).toBe('success');
  const once = { version: 8, synced: true, restarts: 1 };
  expect([appState(world.staging), appState(world.production)]).toEqual([once, once]);
});

test('a freeze of production stops a staged rotation before it writes there', async () => {
  const world = await start({ shape: 'vault-per-cluster' });
  const before = appState(world.production);
  await ask(world, '/secret freeze production: --reason audit');
  const answer = await ask(world, rotate, { about: 'audit' });
  expect(answer.state).toBe('warning');
  expect(appState(world.production)).toEqual(before);
});

test('a leak response keeps the old versions and continues if a cluster disappears before the deletion', async () => {
  const world = await start();
  const { faults } = world.kubernetes;
  faults.frozenExternalSecrets.add('media/jellyfin');
  const result = nextCard(world, { about: 'is not resolved yet' });
  void ask(world, '/secret leaked media/jellyfin,media/prowlarr --confirm').catch(() => undefined);
  const annotations = () =>
    world.kubernetes.object('ExternalSecret', 'media', 'jellyfin')?.metadata.annotations;
  await until('production’s turn', () => annotations()?.['force-sync'] !== undefined);
  world.staging.link.cut('refused');
  await untilShown(world, '/secret status media/sonarr', 'has no current data from cluster staging');
  faults.frozenExternalSecrets.clear();
  const leak = await result('the result of the batch');
  expect(leak.text).toContain('media/prowlarr: Couldn’t verify the new value in cluster staging');
  expect(leak.text).toMatch(/media\/jellyfin: .*couldn’t check its pods.* old versions are still readable/);
  expect(world.transcript.filter(({ url }) => url.includes('/kv/delete/'))).toEqual([]);
});

test('a later stage stops if another rotation holds its lock', async () => {
  const world = await start({ shape: 'vault-per-cluster', limits: { pauseSeconds: 0 } });
  world.kubernetes.faults.stuckRollouts.add('media/jellyfin');
  void ask(world, '/secret rotate production:media/jellyfin api-key --confirm').catch(() => undefined);
  await until('the restart', () => appState(world.production).restarts === 1);
  const answer = await ask(world, rotate, { about: 'is already rotating' });
  expect(answer.state).toBe('warning');
  expect(appState(world.production).version).toBe(8);
});
