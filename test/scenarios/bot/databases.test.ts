import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { grants, pageOnLoopback } from '../../../playground/configuration.ts';
import { type JsonObject, type Manifest, valueAt } from '../../../playground/kubernetes/api/kube-object.ts';
import { seedHomelab } from '../../../playground/kubernetes/seed.ts';
import { channels, people } from '../../../playground/slack/seed.ts';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { fastClock } from '../../support/fast-clock.ts';
import { untilPasses } from '../../support/until.ts';
import { ask, cardsOf } from './ask.ts';

/*
 * Tests database passwords. One command changes both sides, because CloudNativePG or Vault updates the
 * database. The tests check whether a newly started app can log in.
 */

const { objects } = seedHomelab();

/** A store that reads from the database engine of the same Vault. */
function engineStore(): Manifest {
  const kv = objects.find(({ kind }) => kind === 'ClusterSecretStore');
  const vault = valueAt(kv, 'spec', 'provider', 'vault') as JsonObject;
  return {
    apiVersion: 'external-secrets.io/v1',
    kind: 'ClusterSecretStore',
    metadata: { name: 'vault-database', labels: kv?.metadata.labels ?? {} },
    spec: { provider: { vault: { ...vault, path: 'database', version: 'v1' } } },
  };
}

const linkding: readonly Manifest[] = [
  {
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { name: 'linkding', namespace: 'home' },
    spec: {
      refreshInterval: '1h',
      secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault-database' },
      target: { name: 'linkding-secret', template: { data: { password: '{{ .password }}' } } },
      data: [{ secretKey: 'password', remoteRef: { key: 'static-creds/linkding', property: 'password' } }],
    },
  },
  {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'linkding', namespace: 'home' },
    spec: {
      replicas: 1,
      selector: { matchLabels: { app: 'linkding' } },
      template: {
        metadata: { labels: { app: 'linkding' } },
        spec: {
          containers: [
            { name: 'app', image: 'linkding:1', envFrom: [{ secretRef: { name: 'linkding-secret' } }] },
          ],
        },
      },
    },
  },
];

let world: BotWorld;

beforeAll(async () => {
  world = await startBotWorld({
    seed: { objects: [...objects, engineStore()] },
    clock: fastClock(60),
    git: { pollSeconds: 15 },
    configuration: {
      operations: { leaseSeconds: 120 },
      ...(await pageOnLoopback()),
      limits: { syncSeconds: 2, pauseSeconds: 0, rotationsPerDay: 50, settleSeconds: 0, watchSeconds: 0 },
      grants: grants.map((each) => ({ ...each, paths: ['**'] })),
    },
  });
  world.vault.database.create('linkding', 'linkding_app');
  for (const object of linkding) world.kubernetes.put(object);
  await untilPasses(() => expect(linkdingLogsIn()).toBe(true));
});

afterAll(() => world.close());

function newestPassword(): string | undefined {
  return world.kubernetes.secretValue('home', 'paperless-secret', 'PAPERLESS_DBPASS');
}

function canLogIn(password = newestPassword()): boolean {
  return world.kubernetes.canLogIn('home/paperless-db', 'paperless', password);
}

function linkdingPassword(): string | undefined {
  return world.kubernetes.secretValue('home', 'linkding-secret', 'password');
}

function linkdingLogsIn(password = linkdingPassword()): boolean {
  return world.vault.database.accepts('linkding_app', password);
}

function restarts(): number | undefined {
  return world.kubernetes.object('Deployment', 'home', 'paperless')?.metadata.generation;
}

test('is changed on both sides before the app restarts', async () => {
  const old = newestPassword();
  expect(canLogIn(old)).toBe(true);
  const before = restarts() ?? 0;

  const card = await ask(world, '/secret rotate home/paperless db-password');
  expect(card.text).toContain(
    '✅ Rotated db-password in home/paperless\n  The PostgreSQL password for paperless was updated. Version 5 is live in home/paperless. Restarted the workload.',
  );
  expect(card.text).toMatch(
    /✓ CloudNativePG set the password for PostgreSQL user paperless.*\n.*was restarted and is ready/,
  );
  expect(newestPassword()).not.toBe(old);
  expect(canLogIn()).toBe(true);
  expect(canLogIn(old)).toBe(false);
  expect(restarts()).toBe(before + 1);
});

test('needs no manual step after a leak or when it is due', async () => {
  const leak = await ask(world, '/secret leaked home/paperless');
  expect(leak.text).toContain('Rotate 2 values in home/paperless?\n  Chatelaine will replace');
  const policy = await ask(world, '/secret policy home/paperless db-password every 90d --auto');
  expect(policy.text).toContain(
    '✅ db-password in home/paperless will be rotated automatically every 90 days',
  );
});

test('another key’s rotation waits for a password that the database lacks, and a sync finishes both', async () => {
  const [old, before] = [newestPassword(), restarts()];
  const { version } = world.vault.read('home/paperless');
  // The path's daily limit is half of its `max_versions`, and the other tests need their share.
  await fetch(`${world.vault.url}/v1/kv/metadata/home/paperless`, {
    method: 'POST',
    headers: { 'x-vault-token': world.vault.rootToken },
    body: JSON.stringify({ max_versions: 100 }),
  });
  world.kubernetes.faults.databaseDown = true;
  await ask(world, '/secret leaked home/paperless --confirm');
  await expect.poll(() => JSON.stringify(cardsOf(world))).toContain('Leak report');
  const card = await ask(world, '/secret rotate home/paperless secret-key');
  expect(card.state).toBe('warning');
  expect(card.text).toContain('it would also get the new db-password');
  expect([canLogIn(old), restarts()]).toEqual([true, before]);
  expect(world.vault.read('home/paperless', version).deleted).toBeFalsy();
  expect((await ask(world, '/secret todo home')).text).toContain('db-password');

  world.kubernetes.faults.databaseDown = false;
  await untilPasses(() => expect(canLogIn()).toBe(true));
  expect((await ask(world, '/secret sync home/paperless')).state).toBe('success');
  expect(world.vault.read('home/paperless', version).deleted).toBeTruthy();
});

test.each([
  [
    'databaseDown',
    'CloudNativePG has received the new password, but hasn’t set it in PostgreSQL yet. Check that the database is up.',
  ],
  [
    'databaseOperatorAway',
    'CloudNativePG hasn’t picked up the new password. Check that the operator is running',
  ],
] as const)(
  'restarts nothing while the database has the old password (%s), and finishes on a sync',
  async (fault, why) => {
    const old = newestPassword();
    const before = restarts() ?? 0;
    world.kubernetes.faults[fault] = true;
    const card = await ask(world, '/secret rotate home/paperless db-password');
    expect(card.state).toBe('warning');
    expect(card.text).toContain('🟠 PostgreSQL still has the old db-password');
    expect(card.text).toContain(why);
    expect(card.text).toContain('/secret sync home/paperless');
    expect([canLogIn(old), canLogIn(), restarts()]).toEqual([true, false, before]);

    // A sync that comes too early gives the same reply and still restarts nothing.
    const early = await ask(world, '/secret sync home/paperless');
    expect(early.text).toContain('🟠 PostgreSQL still has the old value');
    expect(restarts()).toBe(before);

    world.kubernetes.faults[fault] = false;
    const synced = await ask(world, '/secret sync home/paperless');
    expect(synced.text).toContain('✅ home/paperless is up to date');
    expect([canLogIn(old), canLogIn(), restarts()]).toEqual([false, true, before + 1]);
  },
);

test('is not rotated if CloudNativePG wouldn’t notice, and the reply shows the line to add', async () => {
  const secret = world.kubernetes.object('ExternalSecret', 'home', 'paperless');
  const target = secret?.spec?.['target'] as { readonly template: object };
  const { metadata: _, ...template } = target.template as { readonly metadata: object };
  world.kubernetes.put({
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { name: 'paperless', namespace: 'home' },
    spec: { ...secret?.spec, target: { ...target, template } },
  });
  const version = world.vault.read('home/paperless')?.version;
  const card = await ask(world, '/secret rotate home/paperless db-password');
  expect(card.text).toContain('PostgreSQL would keep the old db-password');
  expect(card.text).toContain('add cnpg.io/reload: "true" to spec.target.template.metadata.labels');
  expect(world.vault.read('home/paperless')?.version).toBe(version);
});

test('is rotated if the app’s init container sets it on every start, unless it is the superuser’s', async () => {
  const name = 'gatus';
  world.vault.write(`home/${name}`, { password: 'one', super: 'two' }, 'setup');
  const secret = `${name}-secret`;
  const data = { INIT_POSTGRES_PASS: '{{ .password }}', INIT_POSTGRES_SUPER_PASS: '{{ .super }}' };
  world.kubernetes.put({
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { name, namespace: 'home' },
    spec: {
      refreshInterval: '1h',
      secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
      target: { name: secret, template: { data } },
      dataFrom: [{ extract: { key: `home/${name}` } }],
    },
  });
  const image = 'ghcr.io/home-operations/postgres-init:18';
  const initContainers = [{ name: 'init-db', image, envFrom: [{ secretRef: { name: secret } }] }];
  const containers = [{ name: 'app', image: 'gatus:1' }];
  world.kubernetes.put({
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name, namespace: 'home' },
    spec: {
      replicas: 1,
      selector: { matchLabels: { app: name } },
      template: { metadata: { labels: { app: name } }, spec: { initContainers, containers } },
    },
  });
  await untilPasses(() =>
    expect(world.kubernetes.secretValue('home', secret, 'INIT_POSTGRES_PASS')).toBe('one'),
  );
  const card = await ask(world, `/secret rotate home/${name} password`);
  expect(card.text).toContain('✅ Rotated password in home/gatus');
  expect(card.text).toContain('Deployment home/gatus was restarted and is ready');
  expect((await ask(world, `/secret rotate home/${name} super`)).text).toContain(
    'PostgreSQL superuser password',
  );
});

/** An app in `home` with its password at `kv/home/NAME`, and a Secret with that password and other keys. */
function appWithPassword(name: string, template: object): void {
  world.vault.write(`home/${name}`, { password: 'one' }, 'setup');
  world.kubernetes.put({
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { name, namespace: 'home' },
    spec: {
      refreshInterval: '1h',
      secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
      target: { name: `${name}-secret`, template },
      dataFrom: [{ extract: { key: `home/${name}` } }],
    },
  });
  putWorkload('Deployment', name, { image: 'app:1', envFrom: [{ secretRef: { name: `${name}-secret` } }] });
}

function putWorkload(kind: string, name: string, container: object, spec: object = {}): void {
  const labels = { app: name };
  world.kubernetes.put({
    apiVersion: 'apps/v1',
    kind,
    metadata: { name, namespace: 'home' },
    spec: {
      replicas: 1,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers: [{ name: 'main', ...container }] } },
      ...spec,
    },
  });
}

function putMariadbUser(name: string, status: 'True' | 'False'): void {
  world.kubernetes.put({
    apiVersion: 'k8s.mariadb.com/v1alpha1',
    kind: 'User',
    metadata: { name, namespace: 'home' },
    spec: {
      mariaDbRef: { name: 'mariadb' },
      passwordSecretKeyRef: { name: `${name}-secret`, key: 'password' },
    },
    status: { conditions: [{ type: 'Ready', status, reason: 'Any', message: 'any' }] },
  });
}

test('is rotated with a hint on what to check if the operator reports no status', async () => {
  appWithPassword('photoprism', { metadata: { labels: { 'k8s.mariadb.com/watch': '' } } });
  putMariadbUser('photoprism', 'True');
  const uses = async (): Promise<string> => (await ask(world, '/secret uses home/photoprism')).text;
  await untilPasses(async () => expect(await uses()).toContain('mariadb-operator would update'), 10_000);
  const card = await ask(world, '/secret rotate home/photoprism');
  expect(card.state).toBe('warning');
  expect(card.text).toContain(
    '🟠 Can’t tell whether MariaDB has the new password\n  Version 2 is in Vault. mariadb-operator doesn’t report whether it has set the password. Check that the app can log in. If it can’t, check that mariadb-operator is running.',
  );
  expect(card.text).toContain('Deployment home/photoprism was restarted and is ready');
});

test('is not rotated if its operator is already failing to set it, to avoid a lockout', async () => {
  putMariadbUser('photoprism', 'False');
  const version = world.vault.read('home/photoprism')?.version;
  const card = await ask(world, '/secret rotate home/photoprism');
  expect(card.text).toContain(
    'MariaDB would keep the old password because the mariadb-operator User photoprism isn’t Ready. Nothing was changed.',
  );
  expect(world.vault.read('home/photoprism')?.version).toBe(version);
});

test('is written only after someone agrees to restart a server that needs a manual restart', async () => {
  appWithPassword('immich', {});
  const secretKeyRef = { name: 'immich-secret', key: 'password' };
  const env = [{ name: 'DFLY_requirepass', valueFrom: { secretKeyRef } }];
  const onDelete = { updateStrategy: { type: 'OnDelete' } };
  putWorkload('StatefulSet', 'dragonfly', { image: 'dragonfly:1', env }, onDelete);
  const uses = async (): Promise<string> => (await ask(world, '/secret uses home/immich')).text;
  await untilPasses(async () => expect(await uses()).toContain('StatefulSet home/dragonfly'), 10_000);
  const refused = await ask(world, '/secret rotate home/immich');
  expect(refused.text).toContain(
    'StatefulSet home/dragonfly would keep the old password, so logins would fail',
  );
  expect(refused.text).toContain(
    'Otherwise, rotate it with --no-restart, restart the workload manually, and then immediately run /secret sync home/immich --restart to restart the other workloads.',
  );
  expect(world.vault.read('home/immich')?.version).toBe(1);
  const written = await ask(world, '/secret rotate home/immich --no-restart');
  expect(written.text).toContain('Version 2 is in Vault');
  expect(world.kubernetes.secretValue('home', 'immich-secret', 'password')).not.toBe('one');
  const synced = await ask(world, '/secret sync home/immich --restart');
  expect(synced.text).toContain('Deployment home/immich was restarted and is ready');
  expect(synced.text).toContain('StatefulSet home/dragonfly still uses the old value');
  expect(synced.text).not.toContain('[Restart]');
  expect((await ask(world, '/secret status home/immich')).text).toContain(
    'StatefulSet home/dragonfly is still using an older value',
  );
});

test('is refused if the server only read it at creation', async () => {
  appWithPassword('wiki', {});
  const secretKeyRef = { name: 'wiki-secret', key: 'password' };
  const env = [{ name: 'POSTGRES_PASSWORD', valueFrom: { secretKeyRef } }];
  putWorkload('StatefulSet', 'wiki-postgres', { image: 'docker.io/library/postgres:18', env });
  const uses = async (): Promise<string> => (await ask(world, '/secret uses home/wiki')).text;
  await untilPasses(async () => expect(await uses()).toContain('StatefulSet home/wiki-postgres'), 10_000);
  expect((await ask(world, '/secret rotate home/wiki password')).text).toContain(
    'Change it in the database first, then enter the new value: /secret set home/wiki password',
  );
});

test('is rejected if it contains quotes that an init container can’t handle', async () => {
  const version = world.vault.read('home/gatus')?.version;
  const user = people.admin;
  await world.slack.say({ user, channel: channels.platform, text: '/secret set home/gatus password' });
  const link = await untilPasses(() => {
    const shown = JSON.stringify(world.slack.history);
    const found = /http:\/\/127\.0\.0\.1:\d+\/value\/[\w-]{43}/.exec(shown)?.[0];
    return found ?? expect.fail('no link yet');
  });
  const body = new FormData();
  body.set('line-0', "it's");
  const page = await fetch(link, { method: 'POST', body });
  expect(await page.text()).toContain('Enter a different password');
  expect(world.vault.read('home/gatus')?.version).toBe(version);
});

test('is not assumed to be set everywhere once another namespace also reads it', async () => {
  const spec = world.kubernetes.object('ExternalSecret', 'home', 'gatus')?.spec;
  const name = 'borrowed';
  const borrowed = { ...spec, target: { name } };
  world.kubernetes.put({
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { name, namespace: 'media' },
    spec: borrowed,
  });
  const uses = async (): Promise<string> => (await ask(world, '/secret uses home/gatus')).text;
  await untilPasses(async () => expect(await uses()).toContain('media/borrowed'), 10_000);
  expect((await ask(world, '/secret rotate home/gatus password')).text).toContain(
    'Before rotating password in home/gatus: which of these is true?',
  );
  world.kubernetes.remove('ExternalSecret', 'media', name);
});

describe('that Vault manages', () => {
  test('changes on both sides, and the app restarts', async () => {
    const old = linkdingPassword();
    const card = await ask(world, '/secret rotate home/linkding');
    expect(card.text).toContain(
      '✅ Rotated the database password for home/linkding\n  Vault set a new password for linkding_app. The new value is live in home/linkding. Restarted the workload.',
    );
    expect(linkdingPassword()).not.toBe(old);
    expect([linkdingLogsIn(), linkdingLogsIn(old)]).toEqual([true, false]);
  });

  test('is rotated again if Vault lost it after the database accepted it', async () => {
    world.vault.faults.forgetRotation = 1;
    const card = await ask(world, '/secret rotate home/linkding');
    expect(card.state).toBe('success');
    expect(linkdingLogsIn()).toBe(true);
  });

  test('is unchanged while the database is down, and nothing is synced', async () => {
    const [old, syncs] = [linkdingPassword(), world.kubernetes.object('ExternalSecret', 'home', 'linkding')];
    world.vault.faults.databaseDown = true;
    const card = await ask(world, '/secret rotate home/linkding');
    expect(card.state).toBe('warning');
    expect(card.text).toContain(
      'When Vault succeeds, apps that log in as linkding_app will be locked out, because they will still have the old password. To fix that, check that the database is up, then run /secret rotate home/linkding',
    );
    expect(linkdingLogsIn(old)).toBe(true);
    expect(world.kubernetes.object('ExternalSecret', 'home', 'linkding')?.metadata.annotations).toEqual(
      syncs?.metadata.annotations,
    );
    world.vault.faults.databaseDown = false;
    expect((await ask(world, '/secret rotate home/linkding')).state).toBe('success');
    expect(linkdingLogsIn()).toBe(true);
  });

  test('reaches the app through a sync after Vault rotated it automatically', async () => {
    const generation = (): number | undefined =>
      world.kubernetes.object('Deployment', 'home', 'linkding')?.metadata.generation;
    const before = generation() ?? 0;
    expect((await ask(world, '/secret status home/linkding')).state).toBe('success');
    world.vault.database.rotate('linkding');
    const card = await ask(world, '/secret sync home/linkding');
    expect(card.text).toContain('✅ home/linkding is up to date');
    expect([linkdingLogsIn(), generation()]).toEqual([true, before + 1]);
    await ask(world, '/secret sync home/linkding');
    expect(generation()).toBe(before + 1);
  });

  test('is not rotated if a workload would keep the old password', async () => {
    const old = linkdingPassword();
    const spec = world.kubernetes.object('ExternalSecret', 'home', 'linkding')?.spec;
    world.kubernetes.put({
      apiVersion: 'external-secrets.io/v1',
      kind: 'ExternalSecret',
      metadata: { name: 'linkding-once', namespace: 'home' },
      spec: { ...spec, refreshPolicy: 'CreatedOnce', target: { name: 'linkding-once' } },
    });
    const uses = async (): Promise<string> => (await ask(world, '/secret uses home/linkding')).text;
    await untilPasses(async () => expect(await uses()).toContain('CreatedOnce'), 10_000);
    expect((await ask(world, '/secret rotate home/linkding')).text).toContain(
      'home/linkding-once would keep the old password, so it would lose access to the database',
    );
    expect(linkdingPassword()).toBe(old);
    world.kubernetes.remove('ExternalSecret', 'home', 'linkding-once');
  });

  test('is not rotated while External Secrets can’t sync it', async () => {
    const old = linkdingPassword();
    const spec = world.kubernetes.object('ExternalSecret', 'home', 'linkding')?.spec;
    const name = 'linkding-broken';
    const data = [{ secretKey: 'x', remoteRef: { key: 'static-creds/linkding', property: 'nothing' } }];
    world.kubernetes.put({
      apiVersion: 'external-secrets.io/v1',
      kind: 'ExternalSecret',
      metadata: { name, namespace: 'home' },
      spec: { ...spec, target: { name }, data },
    });
    const status = async (): Promise<string> => (await ask(world, `/secret status home/${name}`)).text;
    await untilPasses(async () => expect(await status()).toContain('SecretSyncedError'), 10_000);
    expect((await ask(world, '/secret rotate home/linkding')).text).toContain(
      'External Secrets can’t sync home/linkding-broken',
    );
    expect(linkdingPassword()).toBe(old);
    world.kubernetes.remove('ExternalSecret', 'home', name);
  });

  test('can’t be entered or read by the bot, but appears in status and uses', async () => {
    const set = await ask(world, '/secret set home/linkding');
    expect(set.text).toContain('Vault manages this database password');
    expect((await ask(world, '/secret status home/linkding')).text).toMatch(/linkding_app/);
    expect((await ask(world, '/secret uses home/linkding')).text).toContain('Deployment home/linkding');
    const read = world.transcript.filter(({ url }) => url.includes('static-creds'));
    expect(read).toEqual([]);
  });

  test('gets a doctor warning if Vault rotates it without a restart', async () => {
    const card = await ask(world, '/vault doctor');
    expect(card.text).toContain(
      'Deployment home/linkding: database/static-roles/linkding has rotation_period 86400s',
    );
    expect(card.text).toContain(
      'bao write database/static-roles/linkding username=linkding_app rotation_period=8760h',
    );
  });

  test('is replaced after a leak, like any other value', async () => {
    const old = linkdingPassword();
    expect((await ask(world, '/secret leaked home/linkding')).text).toContain(
      'Rotate 1 value in home/linkding?\n  Chatelaine will replace',
    );
    const card = await ask(world, '/secret leaked home/linkding --confirm');
    expect(card.text).toContain('✅ Replaced 1 leaked value in home/linkding');
    expect(card.text).toContain('the database password for home/linkding');
    expect([linkdingLogsIn(), linkdingLogsIn(old)]).toEqual([true, false]);
  });
});

describe('of a dynamic user that Vault creates on each read', () => {
  const login = (): readonly string[] =>
    ['username', 'password'].map((key) => world.kubernetes.secretValue('home', 'reports-secret', key) ?? '');
  const logsIn = ([user = '', password]: readonly string[]): boolean =>
    world.vault.database.accepts(user, password);
  const generation = (): number =>
    world.kubernetes.object('Deployment', 'home', 'reports')?.metadata.generation ?? 0;

  beforeAll(async () => {
    const generatorRef = {
      apiVersion: 'generators.external-secrets.io/v1alpha1',
      kind: 'VaultDynamicSecret',
      name: 'reports',
    };
    const kv = objects.find(({ kind }) => kind === 'ClusterSecretStore');
    world.kubernetes.put({
      apiVersion: generatorRef.apiVersion,
      kind: generatorRef.kind,
      metadata: { name: 'reports', namespace: 'home' },
      spec: {
        path: 'database/creds/reports',
        provider: valueAt(kv, 'spec', 'provider', 'vault') as JsonObject,
      },
    });
    world.kubernetes.put({
      apiVersion: 'external-secrets.io/v1',
      kind: 'ExternalSecret',
      metadata: { name: 'reports', namespace: 'home' },
      spec: {
        refreshInterval: '1h',
        target: { name: 'reports-secret' },
        dataFrom: [{ sourceRef: { generatorRef } }],
      },
    });
    putWorkload('Deployment', 'reports', {
      image: 'app:1',
      envFrom: [{ secretRef: { name: 'reports-secret' } }],
    });
    await untilPasses(() => expect(logsIn(login())).toBe(true));
    const uses = async (): Promise<string> => (await ask(world, '/secret uses home/reports')).text;
    await untilPasses(async () => expect(await uses()).toContain('Deployment home/reports'), 10_000);
  });

  test('is listed with its workloads and what revokes it', async () => {
    const { text } = await ask(world, '/secret status home/reports');
    expect(text).toMatch(
      /Vault created a user for this secret .* ago. That user will expire automatically, at most 2 h after it was created/,
    );
    expect((await ask(world, '/secret list home')).text).toContain('home/reports');
    const uses = await ask(world, '/secret uses home/reports');
    expect(uses.text).toContain('A rotation would restart Deployment home/reports.');
    expect(uses.text).toContain('This secret uses dynamic credentials from database/creds/reports.');
  });

  test('changes on a rotation, and the old password stays valid during the restart', async () => {
    const [old, before] = [login(), generation()];
    const card = await ask(world, '/secret rotate home/reports');
    expect(card.text).toContain(
      '✅ Rotated the database user for home/reports\n  The new value is live in home/reports. Restarted the workload. The old user will expire automatically',
    );
    expect(card.text).toContain(
      'and those of other apps. Each affected secret must then be rotated again. To revoke them: bao lease revoke -sync -prefix database/creds/reports',
    );
    expect(login()).not.toEqual(old);
    expect([logsIn(login()), logsIn(old), generation()]).toEqual([true, true, before + 1]);
  });

  test('also changes on a sync, which therefore restarts the app', async () => {
    const [old, before] = [login(), generation()];
    expect((await ask(world, '/secret sync home/reports')).state).toBe('success');
    expect(login()).not.toEqual(old);
    expect(generation()).toBe(before + 1);
  });

  test('is unchanged while the database is down, and the app is not restarted', async () => {
    const [old, before] = [login(), generation()];
    world.vault.faults.databaseDown = true;
    const card = await ask(world, '/secret rotate home/reports');
    world.vault.faults.databaseDown = false;
    expect(card.text).toContain('🔴 Couldn’t get a new database user for home/reports');
    expect([login(), generation()]).toEqual([old, before]);
  });

  test('can’t be entered', async () => {
    expect((await ask(world, '/secret set home/reports')).text).toContain(
      'Vault generates these credentials',
    );
  });
});
