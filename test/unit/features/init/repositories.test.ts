/** `init` in other people's repositories: the simulated Flux applies the result, and the bot runs with it. */

import { expect, onTestFinished, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { gitHostSeed } from '../../../../playground/git-host/seed.ts';
import { people } from '../../../../playground/slack/seed.ts';
import { startBotWorld } from '../../../support/bot-world.ts';
import { list, object, secret, source, store, unit, workload } from '../../../support/miniature.ts';
import { openLaptop } from './run-init.ts';

const component = (resources: readonly string[]) =>
  list(resources, { apiVersion: 'kustomize.config.k8s.io/v1alpha1', kind: 'Component' });

const stored = (path: string) => [{ path, version: 1, keys: { token: 'password' as const } }];

const apps = ['shelf', 'album', 'pad'];

const forEachApp = (files: (app: string) => object) => Object.assign({}, ...apps.map(files));

interface Setup {
  readonly root?: string;
  readonly objects?: readonly object[];
  readonly format?: (manifest: object) => string;
}

async function install(manifests: object, { root = 'apps', objects = [], format = stringify }: Setup = {}) {
  const files = Object.fromEntries(
    Object.entries(manifests).map(([path, all]) => [
      path,
      [all]
        .flat()
        .map((each) => format(each))
        .join('\n---\n'),
    ]),
  );
  const world = await startBotWorld({
    seed: { objects: [source, unit('flux-system/apps', root), store('vault', { path: 'kv' }), ...objects] },
    gitSeed: { ...gitHostSeed, files },
    vaultSeed: stored('shelf'),
    otherMounts: { media: stored('album'), notes: stored('pad') },
  });
  onTestFinished(() => world.close());
  await expect.poll(() => world.kubernetes.settled(50)).toBe(true);
  const laptop = await openLaptop(world, { files });
  onTestFinished(() => laptop.remove());
  const tokens = { botToken: { env: 'SLACK_BOT_TOKEN' }, appToken: { env: 'SLACK_APP_TOKEN' } };
  const ran = await laptop.answer(
    { ...tokens, administrators: 'ada', chart: 'somebody', createSecret: true },
    { env: world.env },
  );
  const written = Object.fromEntries(
    [...(await laptop.files())].filter(([path, text]) => files[path] !== text),
  );
  const read = (end: string) =>
    parse(Object.entries(written).find(([path]) => path.endsWith(end))?.[1] ?? expect.fail(ran.text));
  const { config } = read('helmrelease.yaml').spec.values;
  return {
    ...ran,
    world,
    written,
    read,
    config,
    async deploy() {
      await world.gitHost.as('ada').push('main', written);
      const annotations = { 'reconcile.fluxcd.io/requestedAt': 'now' };
      world.kubernetes.put({ ...source, metadata: { ...source.metadata, annotations } });
      await expect
        .poll(() => world.kubernetes.object('HelmRelease', 'chatelaine', 'chatelaine'))
        .toBeDefined();
    },
    async startBot(changes = {}) {
      const { address, mount, otherMounts } = config.vault;
      const vault = { ...world.configuration.vault, knownAs: [address], mount, otherMounts, ...changes };
      const bot = await world.restart({ ...config, vault, welcome: false });
      await expect.poll(() => bot.problems()).toEqual([]);
    },
  };
}

const postBuild = { substituteFrom: [{ kind: 'Secret', name: 'settings' }] };

const settings = { ...object('v1', 'Secret', 'settings'), stringData: { DOMAIN: 'example.org' } };

/** Each namespace has one component that all share, one that only it uses, and one inside its own directory. */
const withComponents = (spec: (app: string) => object = () => ({})) => ({
  'components/common/kustomization.yaml': component(['settings.yaml']),
  'components/common/settings.yaml': settings,
  ...forEachApp((app) => ({
    [`components/${app}/kustomization.yaml`]: component([]),
    [`apps/my-${app}/own/kustomization.yaml`]: component([]),
    [`apps/my-${app}/kustomization.yaml`]: list(['ns.yaml', `${app}/${app}.yaml`], {
      namespace: `my-${app}`,
      components: ['../../components/common', `../../components/${app}`, './own'],
    }),
    [`apps/my-${app}/ns.yaml`]: object('v1', 'Namespace', `my-${app}`),
    [`apps/my-${app}/${app}/${app}.yaml`]: unit(app, `apps/my-${app}/${app}/app`, {
      postBuild,
      ...spec(app),
    }),
    [`apps/my-${app}/${app}/app/web.yaml`]: workload(`my-${app}`, app),
    [`apps/my-${app}/${app}/app/${app}-vault.yaml`]: secret(
      `my-${app}/${app}`,
      `clusters/home/my-${app}/${app}`,
    ),
  })),
});

const patchedWith = (name: string) => ({
  'cluster/apps.yaml': unit('flux-system/apps', 'apps', {
    patches: [
      {
        target: { kind: 'Kustomization' },
        patch: stringify({ spec: { postBuild: { substituteFrom: [{ name }] } } }),
      },
    ],
  }),
});

test.each([
  ['YAML', stringify],
  ['JSON', JSON.stringify],
])('the shared components, the file names and the Vault prefix are kept, in %s syntax', async (_, format) => {
  const { code, read, config, deploy } = await install(
    { ...withComponents(), ...patchedWith('settings') },
    { format },
  );
  expect(code).toBe(0);
  expect(read('apps/chatelaine/kustomization.yaml').components).toEqual(['../../components/common']);
  expect(read('apps/chatelaine/chatelaine/chatelaine.yaml').spec).not.toHaveProperty('postBuild');
  expect(config.gitops).toMatchObject({
    secretPath: 'clusters/home/{namespace}/{app}',
    paths: { application: 'apps/{namespace}/{app}/app/{app}-vault.yaml' },
  });
  await deploy();
});

test.each([
  ['by-hand to the namespace chatelaine', { ...withComponents(), ...patchedWith('by-hand') }],
  [
    'Set spec.sourceRef',
    withComponents((name) => ({ sourceRef: { kind: 'GitRepository', namespace: 'flux-system', name } })),
  ],
])('if Flux couldn’t apply the result, init exits with 1: %s', async (step, files) => {
  const objects = apps.map((name) => ({ ...source, metadata: { ...source.metadata, name } }));
  expect(await install(files, { objects })).toMatchObject({ code: 1, text: expect.stringContaining(step) });
});

test.each(['', '-base'])(
  'with an overlay for each app, new files go in the overlays (base/APP%s)',
  async (suffix) => {
    const files = {
      'apps/home/kustomization.yaml': list(apps),
      'apps/home/shelf/externalsecret.yaml': secret('shelf/shelf', 'shelf'),
      ...forEachApp((app) => ({
        [`apps/base/${app}${suffix}/kustomization.yaml`]: list(['all.yaml']),
        [`apps/base/${app}${suffix}/all.yaml`]: [object('v1', 'Namespace', app), workload(app, app)],
        [`apps/home/${app}/kustomization.yaml`]: list(
          [`../../base/${app}${suffix}/`, ...(app === 'shelf' ? ['externalsecret.yaml'] : [])],
          { namespace: app },
        ),
      })),
    };
    const { written, config, world, startBot } = await install(files, { root: 'apps/home' });
    expect(Object.keys(written)).toContain('apps/home/chatelaine/helmrelease.yaml');
    expect(config.gitops.paths.application).toBe('apps/home/{app}/externalsecret.yaml');
    await startBot();
    await world.say('/secret new album/album api-key', people.admin);
    await expect.poll(() => world.gitHost.pulls()).toHaveLength(1);
    const diff = await world.gitHost.diff(world.gitHost.pulls()[0].number);
    expect(diff).toContain('+++ b/apps/home/album/externalsecret.yaml');
    expect(diff).toContain(' key: album\n');
  },
);

test('every mount of the Vault is configured and granted, and the other stores are named', async () => {
  const secrets = {
    shelf: secret('shelf/shelf', 'shelf'),
    album: secret('album/album', 'album', 'media'),
    pad: secret('pad/pad', 'notes/pad', 'any'),
  };
  const files = forEachApp((app) => ({
    [`apps/${app}/all.yaml`]: [object('v1', 'Namespace', app), secrets[app], workload(app, app)],
  }));
  const objects = [
    store('media', { path: 'media' }),
    store('any', {}),
    store('old', { path: 'old', version: 'v1' }),
    store('team', { path: 'team', namespace: 'team' }),
    store('work', { path: 'work', server: 'https://work.example.org' }),
  ];
  const { config, text, world, startBot } = await install(files, { objects });
  expect(new Set([config.vault.mount ?? 'kv', ...config.vault.otherMounts])).toEqual(
    new Set(['kv', 'media', 'notes']),
  );
  expect(text.match(/(?<=won’t manage the secrets from ClusterSecretStore )\w+/g)).toEqual([
    'old',
    'team',
    'work',
  ]);
  await startBot();
  const rotated = await world.say('/secret rotate album/album token --location vault-only', people.admin);
  expect(rotated.text).toMatch(/^✅/m);

  await startBot({ mount: 'kv', otherMounts: ['media'] });
  expect((await world.say('/vault doctor', people.admin)).text).toMatch(
    /▲ .*doesn’t manage 1 ExternalSecret \(pad\/pad\), because the Vault mount/,
  );
  await startBot({ mount: 'kv', otherMounts: [] });
  expect((await world.say('/vault doctor', people.admin)).text).toContain('doesn’t manage 2 ExternalSecrets');
});

test.each([
  ['v1.8.0', 'v1', true, 0],
  ['latest', 'v1', true, 0],
  ['v1.7.4', 'v1', false, 0],
  ['v1.5.0', 'v1beta2', false, 0],
  ['v1.2.5', 'v1beta2', false, 1],
])('the chart source suits source-controller %s', async (tag, api, verifies, exitCode) => {
  const controller = workload('flux-system', 'source-controller', `ghcr.io/fluxcd/source-controller:${tag}`);
  const labels = { 'app.kubernetes.io/component': 'source-controller' };
  const objects = [{ ...controller, metadata: { ...controller.metadata, labels } }];
  const { read, text, code } = await install({ 'apps/kustomization.yaml': list([]) }, { objects });
  const { apiVersion, spec } = read('ocirepository.yaml');
  expect([apiVersion, 'verify' in spec, code]).toEqual([
    `source.toolkit.fluxcd.io/${api}`,
    verifies,
    exitCode,
  ]);
  expect(text.includes('Verify the chart’s signature yourself')).toBe(!verifies);
});
