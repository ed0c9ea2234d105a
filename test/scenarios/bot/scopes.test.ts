/** Grants and freezes cover everything that holds a value, in every cluster, and reveal nothing outside a grant. */

import { describe, expect, onTestFinished, test } from 'vitest';
import { people } from '../../../playground/slack/seed.ts';
import { permissionNames } from '../../../src/engine/permissions/permissions.ts';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { appState, type FleetWorldOptions, startFleetWorld, untilLoaded } from '../../support/fleet-world.ts';
import { until } from '../../support/until.ts';
import { deployment } from '../../unit/adapters/other-holders/objects.ts';
import { ask } from './ask.ts';

const admin = { to: [people.admin], may: permissionNames, namespaces: ['*'] };
const asRobin = { as: people.requester };

/** Robin may do everything, but only in staging. */
async function startFleet(options: FleetWorldOptions = {}) {
  const grants = [
    { ...admin, clusters: ['*'] },
    { ...admin, to: [people.requester], clusters: ['staging'] },
  ];
  const world = await startFleetWorld({ ...options, configuration: { grants } });
  onTestFinished(() => world.close());
  await untilLoaded(world);
  return world;
}

/** Adds `billing/api`, which gets a path from the Vault Agent Injector. */
async function inject(world: BotWorld, path: string): Promise<void> {
  const annotations = {
    'vault.hashicorp.com/agent-inject': 'true',
    'vault.hashicorp.com/agent-inject-secret-key': `kv/data/${path}`,
  };
  const pod = { containers: [{ name: 'app', image: 'app:1' }] };
  world.kubernetes.put({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'billing' } });
  world.kubernetes.put(deployment('billing/api', pod, { annotations }));
  await expect
    .poll(async () => (await ask(world, `/secret uses ${path}`)).text, { timeout: 30_000, interval: 300 })
    .toContain('billing/api');
}

describe('a workload that reads the path without External Secrets', () => {
  test('counts for a freeze of its namespace, and for a removal', async () => {
    const world = await startBotWorld({ configuration: { grants: [admin] } });
    onTestFinished(() => world.close());
    const rotate = '/secret rotate media/jellyfin api-key --location vault-only';
    await inject(world, 'media/jellyfin');
    const { length } = world.vault.versions('media/jellyfin');
    expect((await ask(world, '/secret freeze billing --reason audit')).text).toContain('are frozen');
    expect((await ask(world, rotate)).text).toContain('billing have been frozen');
    expect(world.vault.versions('media/jellyfin')).toHaveLength(length);
    await ask(world, '/secret thaw billing');
    expect((await ask(world, '/secret remove media/jellyfin')).text).toContain(
      'Deployment billing/api may also use this secret',
    );
  });

  test('counts for a grant and a freeze of one cluster', async () => {
    const world = await startFleet();
    await inject(world, 'media/preview');
    const rotate = '/secret rotate staging:media/preview api-key --location vault-only';
    expect((await ask(world, rotate, asRobin)).text).toMatch(/permission.*production/s);
    await ask(world, '/secret freeze production: --reason audit');
    expect((await ask(world, rotate)).text).toContain('cluster production have been frozen');
    expect(appState(world.staging, 'preview').version).toBe(1);
  });
});

test('a freeze outlasts the renaming of its cluster, until it is lifted under the old name', async () => {
  const world = await startFleet();
  await ask(world, '/secret freeze production: --reason audit');
  const clusters = world.clusterEntries.map((each) =>
    each.name === 'production' ? { ...each, name: 'prod' } : each,
  );
  const bot = await world.restart({ clusters });
  await until('the bot to be ready', () => bot.problems().length === 0);
  const rotate = '/secret rotate prod:home/plex api-key --location vault-only';
  for (const line of [rotate, '/vault status'])
    expect((await ask(world, line)).text).toMatch(
      /audit.*Cluster production is no longer in the configuration/s,
    );
  expect(world.vault.read('home/plex')?.version).toBe(1);
  await ask(world, '/secret thaw production:');
  await ask(world, rotate);
  expect(world.vault.read('home/plex')?.version).toBe(2);
});

test.each(['vault-per-cluster', 'mount-per-cluster'] as const)(
  'a grant for staging covers its freezes and its Vault, but not production (%s)',
  async (shape) => {
    const world = await startFleet({ shape });
    const allowed = [
      'vault status',
      'vault unseal',
      'vault readiness',
      'secret freeze staging: --reason x',
      'secret thaw staging:',
    ];
    for (const line of allowed)
      expect((await ask(world, `/${line}`, asRobin)).text).not.toMatch(/don’t have .*permission/);
    for (const line of ['secret freeze production: --reason x', 'secret freeze --reason x', 'vault doctor'])
      expect((await ask(world, `/${line}`, asRobin)).text).toMatch(/don’t have .*permission/);
  },
);

test('no command names an object in a cluster outside the grant', async () => {
  const world = await startFleet();
  expect((await ask(world, '/secret uses media/jellyfin')).text).toContain('production:home/homarr');
  const uses = await ask(world, '/secret uses media/jellyfin', asRobin);
  expect(uses.text).toContain('staging:media/jellyfin');
  expect(uses.text).toMatch(/also used by \d+ resources/);
  const commands = ['uses', 'status', 'history', 'get', 'sync', 'remove', 'leaked'];
  for (const command of commands) {
    const { entry } = await ask(world, `/secret ${command} media/jellyfin`, asRobin);
    expect(JSON.stringify(entry), command).not.toContain('homarr');
  }
});

test('a secret that two Kustomizations define is neither removed nor edited', async () => {
  const world = await startBotWorld();
  onTestFinished(() => world.close());
  const [original, copy] = ['kubernetes/apps/media/plex/app', 'kubernetes/copy'].map(
    (directory) => `${directory}/externalsecret.yaml`,
  );
  const { files } = await world.gitHost.tree('main');
  await world.gitHost.as('ada').push('main', { [copy]: files.get(original) }, 'Copy a directory');
  const source = world.kubernetes.object('GitRepository', 'flux-system', 'flux-system');
  const annotations = { 'reconcile.fluxcd.io/requestedAt': 'now' };
  world.kubernetes.put({ ...source, metadata: { ...source.metadata, annotations } });
  world.kubernetes.put({
    apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
    kind: 'Kustomization',
    metadata: { name: 'copy', namespace: 'flux-system' },
    spec: {
      interval: '1h',
      path: './kubernetes/copy',
      prune: true,
      sourceRef: { kind: 'GitRepository', name: 'flux-system' },
      targetNamespace: 'media',
    },
  });
  await until('the copy to be applied', () => {
    const { status } = world.kubernetes.object('Kustomization', 'flux-system', 'copy');
    return status?.inventory?.entries.length > 0;
  });
  for (const line of ['/secret remove media/plex --confirm', '/secret new media/plex EXTRA_KEY']) {
    const { text } = await ask(world, line);
    for (const part of ['deployed more than once', original, copy]) expect(text).toContain(part);
  }
  expect(world.gitHost.pulls().filter(({ state }) => state === 'open')).toEqual([]);
});
