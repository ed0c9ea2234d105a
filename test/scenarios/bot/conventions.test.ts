/** `init`, `new` and `remove` follow the conventions of a repository, and say so if they have to guess. */

import { describe, expect, test } from 'vitest';
import { stringify } from 'yaml';
import { people } from '../../../playground/slack/seed.ts';
import {
  application,
  list,
  object,
  secret,
  source,
  startMiniature,
  unit,
  workload,
} from '../../support/miniature.ts';
import { ask, formText, nextCard, press, pressAndSee } from './ask.ts';

const each = <Item>(items: readonly Item[], files: (item: Item) => object) =>
  Object.assign({}, ...items.map(files));

const app = (name: string, namespace = 'home', folder = `apps/${name}`) => ({
  [`argocd/${name}.yaml`]: application(name, { path: folder }, namespace),
  [`${folder}/deployment.yaml`]: workload(namespace, name, undefined, []),
});

const inWave = (wave: string, manifest: { metadata: object }) => ({
  ...manifest,
  metadata: {
    ...manifest.metadata,
    annotations: {
      'argocd.argoproj.io/sync-wave': wave,
      'argocd.argoproj.io/sync-options': 'Prune=false,SkipDryRunOnMissingResource=true',
    },
  },
});

describe('new', () => {
  test('a path and a file are named after the app and the purpose, and init and the doctor give the score', async () => {
    const { world, install, diff } = await startMiniature(
      each(['shelf', 'album', 'pad'], (name) => ({
        ...app(name),
        ...each(['login', 'oidc'], (use) => ({
          [`apps/${name}/es-${use}.yaml`]: secret(`home/${name}-${use}`, `${name}/${use}`),
        })),
      })),
    );
    const { text, cli } = await install();
    expect(text).toContain('✓ Vault path for new secrets: {app}/{purpose} (matches 6 of your 6 secrets)');
    expect((await cli(['doctor', '--all'])).out).toContain('matches 6 of your 6 secrets');
    const plan = await world.say('/secret new home/shelf-mail password --dry-run');
    expect(plan.text).toContain('shelf/mail');
    expect(plan.text).toContain('apps/shelf/es-mail.yaml');
    await world.say('/secret new home/shelf-mail password');
    expect(await diff()).toContain('key: shelf/mail\n');
    expect(await diff()).toContain('+++ b/apps/shelf/es-mail.yaml');
  });

  test('an app’s secret gets the sync wave of other apps, not that of the infrastructure', async () => {
    const { world, install, diff } = await startMiniature({
      'argocd/tokens.yaml': application('tokens', { path: 'infrastructure/tokens' }, 'system'),
      ...each(['dns', 'backup', 'vpn', 'mail', 'metrics'], (name) => ({
        [`infrastructure/tokens/${name}.yaml`]: inWave('1', secret(`system/${name}`, `system/${name}`)),
      })),
      ...each(['shelf', 'album', 'pad'], (name) => app(name)),
      ...each(['shelf', 'album'], (name) => ({
        [`apps/${name}/login.yaml`]: inWave('-1', secret(`home/${name}`, `home/${name}`)),
      })),
    });
    await install();
    await world.say('/secret new home/pad api-key');
    expect(await diff()).toContain('sync-wave: "-1"');
    expect(await diff()).toContain('sync-options: SkipDryRunOnMissingResource=true\n');
  });

  test('a new app gets the sync options that most apps share, even if their lists differ', async () => {
    const { world, install, diff } = await startMiniature({
      ...each(['shelf', 'album'], (name) => ({
        ...app(name, name),
        [`apps/${name}/es.yaml`]: secret(`${name}/${name}`, name),
      })),
      'argocd/album.yaml': application('album', { path: 'apps/album' }, 'album', ['ServerSideApply=true']),
    });
    await install();
    await world.say('/secret new pad/pad api-key');
    expect(await diff()).toContain('CreateNamespace=true');
    expect(await diff()).not.toContain('ServerSideApply');
  });

  test('the secret of a chart app goes to the shared directory', async () => {
    const { world, install, diff } = await startMiniature({
      'argocd/secrets.yaml': application('secrets', { path: 'infrastructure/secrets' }, 'secrets'),
      ...each(['shelf', 'album'], (name) => ({
        [`argocd/${name}.yaml`]: application(
          name,
          { repoURL: 'https://charts.example.org', chart: name },
          name,
        ),
        [`infrastructure/secrets/ns-${name}.yaml`]: object('v1', 'Namespace', name),
        [`infrastructure/secrets/${name}.yaml`]: secret(`${name}/${name}-login`, `${name}-login`),
      })),
      ...each(['dns', 'gate'], (name) => app(name, name, `infrastructure/${name}`)),
    });
    await install();
    await world.say('/secret new shelf/shelf-mail password');
    expect(await diff()).toContain('+++ b/infrastructure/secrets/shelf-mail.yaml');
  });

  test('a usual path that is taken doesn’t refuse a secret whose default path is free', async () => {
    const { install } = await startMiniature({
      ...each(['shelf', 'album', 'pad'], (name) => ({
        ...app(name),
        [`apps/${name}/es.yaml`]: secret(`home/${name}-login`, `${name}/login`),
      })),
      'retired/es.yaml': secret('home/shelf-mail', 'shelf/mail'),
    });
    const { out } = await (await install()).cli(['secret', 'new', 'home/shelf-mail', 'password']);
    expect(out).toContain('the usual pattern gives no free path for this name');
    expect(out).toContain('--path home/shelf-mail');
  });

  test('the path of an open pull request is taken', async () => {
    const { world, install, diff } = await startMiniature({
      ...each(['shelf', 'album', 'pad'], (name) => ({
        ...app(name),
        [`apps/${name}/${name}-db.yaml`]: secret(`home/${name}-db`, `apps/${name}`),
      })),
      ...app('wiki'),
    });
    const { cli } = await install();
    await ask(world, '/secret new home/wiki-db password');
    expect(await diff()).toContain('key: apps/wiki\n');
    expect((await ask(world, '/secret new home/wiki-mail password --path apps/wiki')).text).toContain(
      'another secret already uses the Vault path apps/wiki',
    );
    expect((await cli(['secret', 'new', 'home/wiki-mail', 'password'])).out).toContain(
      '--path apps/wiki-mail',
    );
    await ask(world, '/secret new home/pad-a password --path home/pad-b --directory apps/pad');
    await ask(world, '/secret new home/pad-b password --path home/pad-b --directory apps/pad');
    expect(world.gitHost.pulls()[0].body).toContain('also uses the Vault path home/pad');
  });

  test('a secret that is named after no app is one click from the app of its namespace', async () => {
    const { world, install, diff } = await startMiniature(
      each(['shelf', 'album'], (name) => ({
        ...app(name, name),
        [`apps/${name}/es.yaml`]: secret(`${name}/${name}`, name),
      })),
    );
    await install();
    const asked = await ask(world, '/secret new shelf/mail password');
    expect(asked.text).toContain('apps/mail/es.yaml');
    await pressAndSee(world, asked.entry, 'Use apps/shelf/');
    expect(await diff()).toMatch(/^\+\+\+ b\/apps\/shelf\//m);
    expect(await diff()).not.toContain('kind: Application');
  });

  test('a new app isn’t taken for part of one whose name starts with the namespace', async () => {
    const { world, install, diff } = await startMiniature(
      each(['home-hub', 'album'], (name) => ({
        ...app(name),
        [`apps/${name}/es.yaml`]: secret(`home/${name}`, name),
      })),
    );
    await install();
    await world.say('/secret new home/pad password');
    expect(await diff()).toContain('+++ b/apps/pad/es.yaml');
  });

  test('a rendered directory is only changed after a question, and with a warning', async () => {
    const { world, install } = await startMiniature(
      each(['shelf', 'album'], (name) => ({
        [`argocd/${name}.yaml`]: application(name, { path: `dist/${name}` }, 'home'),
        [`dist/${name}/apps_v1_deployment_${name}.yaml`]: workload('home', name),
        [`dist/${name}/external-secrets.io_v1_externalsecret_${name}.yaml`]: secret(`home/${name}`, name),
      })),
    );
    await install();
    expect((await world.say('/secret new home/shelf-mail password')).text).toContain(
      'dist/shelf is a guess: it looks generated',
    );
    expect(world.gitHost.pulls()).toEqual([]);
    await world.say('/secret new home/shelf-mail password --directory dist/shelf');
    expect(world.gitHost.pulls()[0].body).toContain('Make the same change in its source');
  });
});

describe('a weak guess', () => {
  const files = {
    ...each(['shelf', 'album', 'pad', 'clock'], (name) => app(name)),
    'apps/shelf/es.yaml': secret('home/shelf', 'books'),
    'apps/album/es.yaml': secret('home/album', 'media/photos'),
    ...app('vpn', 'network'),
    'apps/vpn/es.yaml': secret('network/vpn', 'tunnel'),
    'elsewhere/kustomization.yaml': list([]),
  };

  test('init warns, and Slack asks once', async () => {
    const { world, install, diff } = await startMiniature(files);
    expect((await install()).text).toMatch(/▲ Vault path for new secrets: .* matches 0 of your 3 secrets/);
    const asked = await ask(world, '/secret new home/pad api-key');
    expect(asked.text).toContain('Is this the right place for home/pad?');
    expect(world.gitHost.pulls()).toEqual([]);
    await press(world, asked.entry, 'Change…');
    const form = await world.slack.until(() => world.slack.modal(people.admin), 'the form');
    expect(formText(world, form)).toContain('Directory (optional): apps/pad');
    const next = nextCard(world);
    await world.slack.submit({ user: people.admin, values: { 'field:path': 'notes' } });
    expect((await next('the form')).text).toContain('#1');
    expect(await diff()).toContain('key: notes\n');
    expect(world.gitHost.pulls()[0].body).not.toContain('is a guess');
  });

  test('the CLI opens nothing, and prints the command that accepts the guess', async () => {
    const { world, install } = await startMiniature(files);
    const { cli } = await install();
    const { code, out } = await cli(['secret', 'new', 'home/pad', 'api-key']);
    expect(code).toBe(1);
    expect(out).toContain('The Vault path home/pad is a guess');
    expect(out).toContain('--path home/pad');
    expect(world.gitHost.pulls()).toEqual([]);
  });

  test('a configured template is followed without a question', async () => {
    const { world, install, diff } = await startMiniature(files);
    await install({ secretPath: '{namespace}/{app}' });
    await world.say('/secret new home/pad api-key');
    expect(await diff()).toContain('key: home/pad\n');
  });

  test('grants decide which paths can be chosen, and the cluster which directories', async () => {
    const { world, install } = await startMiniature(files);
    const grants = [
      { to: [people.admin], may: ['admin'], namespaces: ['*'] },
      { to: [people.requester], may: ['propose'], namespaces: ['home'] },
    ];
    await install({}, { grants });
    const say = async (flags: string, as?: string) =>
      (await world.say(`/secret new home/pad api-key ${flags}`, as)).text;
    expect(await say('--path network/dns', people.requester)).toContain(
      'only covers the paths that Chatelaine suggests',
    );
    expect(await say('--path tunnel')).toContain('another namespace already reads tunnel');
    expect(await say('--directory elsewhere')).toContain('is known to deploy elsewhere');
    expect(await say('--directory .github/workflows')).toContain('must be a directory');
    expect(world.gitHost.pulls()).toEqual([]);
    expect(await say('--path home/pad', people.requester)).toContain('#1');
  });
});

describe('init', () => {
  const fluxApp = (name: string, folder: string) => ({
    [`${folder}/kustomization.yaml`]: list(['app.yaml', 'es.yaml']),
    [`${folder}/app.yaml`]: workload('home', name, undefined, []),
    [`${folder}/es.yaml`]: secret(`home/${name}`, `home/${name}`),
  });

  const collection = {
    'apps/kustomization.yaml': list(['ns.yaml', 'shelf', 'album']),
    'apps/ns.yaml': object('v1', 'Namespace', 'home'),
    ...each(['shelf', 'album'], (name) => fluxApp(name, `apps/${name}`)),
  };

  test('the bot goes with apps whose Flux Kustomization is next to their manifests', async () => {
    const { install } = await startMiniature(
      {
        'flux/ks.yaml': unit('flux-system/cluster-apps', './k8s/apps'),
        'k8s/apps/home/kustomization.yaml': list(['ns.yaml', 'shelf/ks.yaml', 'album/ks.yaml'], {
          namespace: 'home',
        }),
        'k8s/apps/home/ns.yaml': object('v1', 'Namespace', 'home'),
        ...each(['shelf', 'album'], (name) => ({
          [`k8s/apps/home/${name}/ks.yaml`]: unit(`home/${name}`, `./k8s/apps/home/${name}`, {
            targetNamespace: 'home',
          }),
          ...fluxApp(name, `k8s/apps/home/${name}`),
        })),
      },
      'flux',
    );
    const { written, text } = await install();
    expect(Object.keys(written)).toContain('k8s/apps/chatelaine/chatelaine/ks.yaml');
    expect(text).toContain('✓ That directory matches 2 of your 2 apps');
  });

  test('the bot’s HelmRelease doesn’t get the schema of another chart', async () => {
    const release = object('helm.toolkit.fluxcd.io/v2', 'HelmRelease', 'home/shelf', { interval: '1h' });
    const comment = '# yaml-language-server: $schema=https://example.org/charts/generic/helmrelease.json';
    const { install } = await startMiniature(
      { ...collection, 'apps/shelf/app.yaml': `${comment}\n${stringify(release)}` },
      'apps',
    );
    expect(Object.values((await install()).written).join()).not.toContain('charts/generic');
  });

  test('a Git host in the cluster is recognised under its Service’s URL', async () => {
    const { world, install, diff } = await startMiniature(collection, 'apps');
    const { kubernetes } = world;
    // The mock only fetches from the public URL, so the source keeps its earlier status.
    const { status } = kubernetes.object('GitRepository', 'flux-system', 'home');
    kubernetes.put({
      ...source,
      spec: { ...source.spec, url: 'http://forge.git.svc:3000/homelab/cluster.git' },
    });
    await expect.poll(() => kubernetes.settled(100)).toBe(true);
    kubernetes.put({
      ...kubernetes.object('GitRepository', 'flux-system', 'home'),
      status: { ...status, observedGeneration: 2 },
    });
    const { code, config } = await install({ gitToken: { env: 'GIT' } });
    expect(code).toBe(0);
    expect(config.git.address).toBe('https://github.com');
    await world.say('/secret remove home/album --confirm');
    expect(await diff()).toContain('--- a/apps/album/es.yaml');
  });
});

test('a removal names no unrelated file, and a large CRD doesn’t keep its value in Vault', async () => {
  const notes = Array.from({ length: 14_000 }, () => 'A long description of a field. '.repeat(3));
  const { world, install } = await startMiniature({
    ...app('shelf', 'shelf'),
    'apps/shelf/ns.yaml': object('v1', 'Namespace', 'shelf'),
    'apps/shelf/es.yaml': secret('shelf/shelf', 'shelf'),
    'vendor/crds.yaml': object('apiextensions.k8s.io/v1', 'CustomResourceDefinition', 'widgets', { notes }),
  });
  await install({}, { git: { ...world.configuration.git, approval: 'anybody' } });
  expect((await world.say('/secret remove shelf/shelf --confirm')).text).not.toContain(
    'refers to the Secret',
  );
  await world.gitHost.as('ada').merge(1);
  const isDeletion = ({ method, url }) => method !== 'GET' && /kv\/(?:delete|data)\/shelf/.test(url);
  await expect.poll(() => world.transcript.some(isDeletion)).toBe(true);
});
