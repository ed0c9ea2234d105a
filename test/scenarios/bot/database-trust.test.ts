/** A database counts as a holder of its password, whether or not the bot trusts its ExternalSecret. */

import { expect, onTestFinished, test } from 'vitest';
import type { Manifest } from '../../../playground/kubernetes/api/kube-object.ts';
import { people } from '../../../playground/slack/seed.ts';
import { permissionNames } from '../../../src/engine/permissions/permissions.ts';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { startFleetWorld, untilLoaded } from '../../support/fleet-world.ts';
import { manifest } from '../../unit/adapters/cluster.ts';
import { deployment, podUsing } from '../../unit/adapters/other-holders/objects.ts';
import { ask } from './ask.ts';

const grant = { to: [people.admin], may: [...permissionNames] };
const limits = { syncSeconds: 15, rolloutSeconds: 60, pauseSeconds: 0 };
const operations = { leaseSeconds: 120 };
const rotate = '/secret rotate home/paperless db-password';

function readingPassword(at: string, more: object = {}): Manifest {
  const remoteRef = { key: 'home/paperless', property: 'db-password' };
  return manifest(at, { data: [{ secretKey: 'password', remoteRef }], ...more });
}

async function addApp(world: BotWorld, kubernetes: BotWorld['kubernetes']): Promise<void> {
  kubernetes.put(readingPassword('media/docs'));
  kubernetes.put(deployment('media/docs', podUsing('docs', 'password')));
  await expect
    .poll(async () => (await ask(world, '/secret uses home/paperless')).text, {
      timeout: 30_000,
      interval: 300,
    })
    .toMatch(/Deployment \S*media\/docs/);
}

async function startArgoCd(): Promise<BotWorld> {
  const grants = [{ ...grant, namespaces: ['home', 'media'], paths: ['home/**'] }];
  const world = await startBotWorld({
    deployer: 'argocd',
    limits: { ...limits, syncSeconds: 60 },
    configuration: { grants, operations },
  });
  onTestFinished(() => world.close());
  await addApp(world, world.kubernetes);
  return world;
}

test('under Argo CD, a leak waits for a database that another cluster shares', async () => {
  const grants = [{ ...grant, namespaces: ['*'], clusters: ['*'] }];
  const world = await startFleetWorld({ deployer: 'argocd', limits, configuration: { grants, operations } });
  onTestFinished(() => world.close());
  await untilLoaded(world);
  await addApp(world, world.staging.kubernetes);
  await ask(world, '/secret policy home/paperless db-password --location vault-only --shared-database');
  const leaked = world.vault.read('home/paperless')?.version;
  world.kubernetes.faults.databaseDown = true;

  const { state, text } = await ask(world, '/secret leaked home/paperless --confirm');
  expect(state).not.toBe('success');
  expect(text).toContain('PostgreSQL still has the old');
  expect(world.staging.kubernetes.object('Deployment', 'media', 'docs')?.metadata.generation).toBe(1);
  expect(world.vault.versions('home/paperless').find(({ version }) => version === leaked)?.state).toBe(
    'live',
  );
});

test('under Argo CD, a grant that lists the path can rotate a password that two namespaces read', async () => {
  const world = await startArgoCd();
  const { state, text } = await ask(world, rotate);
  expect(state, text).toBe('success');
  const password = world.kubernetes.secretValue('media', 'docs', 'password');
  expect(password).toBe(world.vault.read('home/paperless')?.data['db-password']);
  expect(world.kubernetes.canLogIn('home/paperless-db', 'paperless', password)).toBe(true);
});

test('a database that no deployer applied is not taken for the apps’ database, but is waited for', async () => {
  const world = await startArgoCd();
  const { kubernetes } = world;
  world.vault.write('home/notes', { password: 'first-value-0001' }, 'setup');
  const data = [{ secretKey: 'password', remoteRef: { key: 'home/notes', property: 'password' } }];
  const template = {
    metadata: { labels: { 'cnpg.io/reload': 'true' } },
    data: { username: 'notes', password: '{{ .password }}' },
  };
  kubernetes.put({
    apiVersion: 'postgresql.cnpg.io/v1',
    kind: 'Cluster',
    metadata: { name: 'notes', namespace: 'media' },
    spec: { managed: { roles: [{ name: 'notes', login: true, passwordSecret: { name: 'notes-db' } }] } },
  });
  kubernetes.put(manifest('home/notes', { data }));
  kubernetes.put(manifest('media/notes-db', { data, target: { template } }));
  await expect
    .poll(async () => (await ask(world, '/secret uses home/notes')).text, { timeout: 30_000, interval: 300 })
    .toContain('The PostgreSQL user notes logs in');
  await expect.poll(() => kubernetes.canLogIn('media/notes', 'notes', 'first-value-0001')).toBe(true);

  expect((await ask(world, '/secret rotate home/notes password')).text).toContain('which of these is true?');
  const { text } = await ask(world, '/secret rotate home/notes password --location vault-only');
  expect(text).toContain('The PostgreSQL password for notes was updated');
});
