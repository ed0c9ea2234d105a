import { afterEach, describe, expect, test } from 'vitest';
import { argoCdConfiguration, grants } from '../../../playground/configuration.ts';
import { people } from '../../../playground/slack/seed.ts';
import {
  type FleetWorld,
  type FleetWorldOptions,
  type MockCluster,
  startFleetWorld,
  untilLoaded,
} from '../../support/fleet-world.ts';
import { ask, buttonsOf } from './ask.ts';

let world: FleetWorld;

afterEach(() => world.close());

async function open(options: FleetWorldOptions = {}): Promise<void> {
  world = await startFleetWorld(options);
}

/** Waits for a message whose current text matches, and returns its blocks as JSON. */
function shown(title: RegExp): Promise<string> {
  const find = () => {
    const found = world.slack.history
      .map(({ versions }) => versions.at(-1))
      .find((each) => title.test(each?.text ?? ''));
    return found && JSON.stringify(found);
  };
  return world.slack.until(find, String(title), 40_000);
}

/** Returns the number of the pull request. */
async function propose(line: string): Promise<number> {
  const before = world.gitHost.pulls().length;
  const { text } = await world.say(line, people.requester);
  await expect.poll(() => world.gitHost.pulls().length, { message: text }).toBe(before + 1);
  return world.gitHost.pulls()[0].number;
}

async function approveAndMerge(number: number): Promise<void> {
  world.gitHost.as('ada').review(number, 'approve');
  await world.gitHost.as('ada').merge(number, 'squash');
}

function stored({ vault, mount }: MockCluster, path: string) {
  return vault.mount(mount).read(path);
}

test.each(['shared-vault', 'vault-per-cluster', 'mount-per-cluster'] as const)(
  'a new secret reaches only the cluster that was named (%s)',
  async (shape) => {
    await open({ shape });
    const { staging, production } = world;
    const number = await propose('/secret new staging:media/ombi token');
    expect(world.gitHost.pulls()[0]).toMatchObject({ title: 'Add the secret staging:media/ombi' });
    await approveAndMerge(number);
    expect(await shown(/staging:media\/ombi has been created/)).toContain('secret status staging:media/ombi');
    const value = stored(staging, 'media/ombi')?.data['token'];
    expect(value).toBeDefined();
    expect(staging.kubernetes.secretValue('media', 'ombi-secret', 'token')).toBe(value);
    expect(production.kubernetes.object('ExternalSecret', 'media', 'ombi')).toBeUndefined();
    expect(stored(production, 'media/ombi') === undefined).toBe(shape !== 'shared-vault');
  },
);

test('without a cluster, asks for one unless only one cluster has the secret', async () => {
  await open();
  const { entry } = await ask(world, '/secret new media/ombi token');
  expect(buttonsOf(entry).map(({ text }) => text.text)).toEqual([
    'staging:media/ombi',
    'production:media/ombi',
    'Cancel',
  ]);
  expect((await ask(world, '/secret remove media/jellyfin')).text).toContain(
    'exists in more than one cluster (staging, production)',
  );
  expect((await ask(world, '/secret remove media/preview')).text).toContain('Remove staging:media/preview?');
  expect((await ask(world, '/secret new stagin:media/ombi token')).text).toContain('Did you mean staging?');
  expect((await ask(world, '/secret new staging:media/ombi token --mount nope')).text).toContain(
    '--mount vault:kv',
  );
  expect((await ask(world, '/secret adopt staging:jellyfin nope')).text).toContain(
    '/secret new staging:media/jellyfin nope --kind typed',
  );
  expect(world.gitHost.pulls().filter(({ state }) => state === 'open')).toEqual([]);
});

test('writes nothing for a cluster that was removed from the configuration', async () => {
  await open();
  const number = await propose('/secret new staging:media/ombi token');
  await world.restart({ clusters: world.clusterEntries.slice(1) });
  await approveAndMerge(number);
  await shown(/cluster staging or its Vault mount is no longer configured/);
  expect(stored(world.production, 'media/ombi')).toBeUndefined();
  await world.restart({ clusters: world.clusterEntries });
  await shown(/staging:media\/ombi has been created/);
});

test('a typed value goes to the Vault of its cluster, and other commands name that cluster', async () => {
  await open({ shape: 'vault-per-cluster' });
  await approveAndMerge(await propose('/secret new staging:media/ombi token --kind typed'));
  expect(await shown(/Enter the value for “token” in staging:media\/ombi/)).toContain(
    'secret set staging:media/ombi token',
  );
  // The pull request's own messages can arrive between a command and its answer.
  await world.say('/secret status staging:media/ombi');
  await shown(/staging:media\/ombi is waiting for its first value/);
  expect((await ask(world, '/secret activity', { about: 'in the last 24h' })).text).toContain(
    'opened a pull request to create “token” in staging:media/ombi',
  );
  world.staging.vault.write('media/ombi', { token: 'entered' }, 'robin');
  await shown(/staging:media\/ombi has been created\./);
});

test('never overwrites values that another cluster reads', async () => {
  await open();
  expect((await ask(world, '/secret new production:media/preview api-key')).text).toContain(
    'already exists in Vault',
  );
  const [first, second] = [
    await propose('/secret new staging:media/ombi token'),
    await propose('/secret new production:media/ombi token'),
  ];
  await approveAndMerge(first);
  await shown(/staging:media\/ombi has been created/);
  await approveAndMerge(second);
  await shown(/production:media\/ombi is merged, but hasn’t taken effect/);
  expect(stored(world.production, 'media/ombi')?.version).toBe(1);
});

describe('a removal', () => {
  test('keeps a path that another cluster reads, and drops warnings meant for before the merge', async () => {
    await open();
    const { text } = await ask(world, '/secret remove production:media/radarr');
    expect(text).toContain('Before you merge');
    await approveAndMerge(await propose('/secret remove production:media/radarr --confirm'));
    const card = await shown(/production:media\/radarr has been removed/);
    expect(card).toContain('also used in cluster staging');
    expect(card).not.toContain('Before you merge');
    expect(stored(world.staging, 'radarr')?.data).toHaveProperty('RADARR_API_KEY');
  });

  test('keeps a path while another cluster is unreachable', async () => {
    await open();
    const number = await propose('/secret remove media/tautulli --confirm');
    world.staging.link.cut('refused');
    await approveAndMerge(number);
    expect(await shown(/production:media\/tautulli has been removed, but/)).toMatch(
      /didn’t delete kv\/media\/tautulli from Vault, because [^"]*staging/i,
    );
    expect(stored(world.production, 'media/tautulli')?.data).toBeDefined();
  });

  test('deletes the path in the Vault of its cluster', async () => {
    await open({ shape: 'vault-per-cluster' });
    await approveAndMerge(await propose('/secret remove media/preview --confirm'));
    expect(await shown(/staging:media\/preview has been removed/)).toMatch(
      /Deleted kv\/media\/preview \(v\d+\) from Vault/,
    );
    expect((await world.say('/secret activity')).text).toContain('removed staging:media/preview');
  });
});

describe('a directory that both clusters apply', () => {
  const source = { kind: 'GitRepository', name: 'flux-system' };
  const remoteObjects = [
    {
      apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
      kind: 'Kustomization',
      metadata: { name: 'plex', namespace: 'flux-system' },
      spec: {
        interval: '1h',
        path: './kubernetes/apps/media/plex/app',
        prune: true,
        sourceRef: source,
        targetNamespace: 'media',
      },
    },
  ];
  const command = '/secret new production:media/plex EXTRA_KEY';

  function fetchInStaging(): void {
    const { kubernetes } = world.staging;
    const { metadata, ...rest } = kubernetes.object(source.kind, 'flux-system', source.name);
    kubernetes.put({
      ...rest,
      metadata: { ...metadata, annotations: { 'reconcile.fluxcd.io/requestedAt': 'now' } },
    });
  }

  test('is verified in both', async () => {
    await open({ remoteObjects, limits: { syncSeconds: 60 } });
    const number = await propose(command);
    expect(world.gitHost.pulls()[0]?.body).toContain('also affects cluster staging');
    await approveAndMerge(number);
    await shown(/now applying/);
    await expect.poll(() => stored(world.production, 'media/plex')?.data).toHaveProperty('EXTRA_KEY');
    fetchInStaging();
    await shown(/production:media\/plex has been added\./);
  });

  test.each([
    ['shared-vault', 'hasn’t been deployed there yet'],
    ['vault-per-cluster', 'secret new staging:media/plex EXTRA_KEY'],
  ] as const)('is reported as not verified in the other cluster (%s)', async (shape, advice) => {
    await open({ shape, remoteObjects, limits: { syncSeconds: 3 } });
    await approveAndMerge(await propose(command));
    expect(await shown(/has been added, but some clusters couldn’t be verified/)).toContain(advice);
  });

  test('counts for both if it gets the Kustomization of a new app', async () => {
    const [unit] = remoteObjects;
    const spec = { ...unit.spec, path: './staging', suspend: true };
    await open({ remoteObjects: [{ ...unit, spec }] });
    await world.gitHost
      .as('ada')
      .push('main', { 'staging/kustomization.yaml': 'resources: [../kubernetes/apps/media]\n' });
    await propose('/secret new production:media/ombi token');
    expect(world.gitHost.pulls()[0]?.body).toContain('also affects cluster staging');
  });

  test('needs the permission in both, and stops at a freeze in either', async () => {
    const [admins, ...others] = grants;
    await open({ remoteObjects, configuration: { grants: [{ ...admins, clusters: ['*'] }, ...others] } });
    for (const line of [command, '/secret new staging:media/ombi token'])
      expect((await world.say(line, people.requester)).text).toMatch(/permission/);
    await world.say('/secret freeze staging:media --reason moving');
    for (const line of [command, '/secret new staging:media/ombi token'])
      expect((await ask(world, line)).text).toContain('frozen');
    await propose('/secret new production:media/ombi token');
  });
});

test('a directory that production’s Argo CD also deploys to staging counts for both clusters', async () => {
  const [admins] = grants;
  const configuration = {
    gitops: argoCdConfiguration.gitops,
    grants: [
      { ...admins, clusters: ['*'] },
      { ...admins, to: [people.requester], clusters: ['production'] },
    ],
  };
  await open({ shape: 'vault-per-cluster', deployer: 'argocd', configuration });
  const { apiVersion, kind, spec } = world.kubernetes.object('Application', 'argocd', 'plex');
  const destination = { server: world.staging.connection.server, namespace: 'home' };
  const metadata = { name: 'plex-staging', namespace: 'argocd' };
  world.kubernetes.put({ apiVersion, kind, metadata, spec: { ...spec, destination } });
  const command = '/secret new production:home/plex extra';
  expect((await ask(world, command, { as: people.requester })).text).toMatch(/permission.*staging/s);
  await ask(world, '/secret freeze staging: --reason audit');
  expect((await ask(world, command)).text).toContain('cluster staging have been frozen');
  await ask(world, '/secret thaw staging:');
  await world.restart({
    ...configuration,
    grants: [{ ...admins, to: [people.admin, people.requester], clusters: ['*'] }],
  });
  await untilLoaded(world);
  await approveAndMerge(await propose(command));
  expect(world.gitHost.pulls()[0]?.body).toContain('also affects cluster staging');
  expect(await shown(/but some clusters couldn’t be verified/)).toContain(
    'secret new staging:home/plex extra',
  );
});

test('follows Argo CD in one cluster, while Flux deploys the other', async () => {
  const configuration = { gitops: argoCdConfiguration.gitops };
  await open({ deployer: 'argocd', configuration });
  await approveAndMerge(await propose('/secret new production:media/ombi token'));
  await shown(/^✅ production:media\/ombi has been created/);
  expect(world.kubernetes.object('Application', 'argocd', 'media-ombi')).toBeDefined();
  await approveAndMerge(await propose('/secret new staging:media/wizarr token'));
  await shown(/^✅ staging:media\/wizarr has been created/);
  expect(world.staging.kubernetes.object('ExternalSecret', 'media', 'wizarr')).toBeDefined();
});
