/** Runs `init` in a miniature repository, and then the bot with the settings that `init` wrote. */

import { writeFile } from 'node:fs/promises';
import { expect, onTestFinished } from 'vitest';
import { parseAllDocuments, stringify } from 'yaml';
import { gitHostSeed } from '../../playground/git-host/seed.ts';
import { runProgram } from '../scenarios/bot/run-terminal.ts';
import { openLaptop } from '../unit/features/init/run-init.ts';
import { startBotWorld } from './bot-world.ts';
import { buildBundle } from './bundle.ts';

const url = 'https://github.com/homelab/cluster';

export function object(apiVersion: string, kind: string, id: string, spec?: object) {
  const [name, namespace] = id.split('/').toReversed();
  return { apiVersion, kind, metadata: { name, namespace }, spec };
}

export const list = (resources: readonly string[], more = {}) => ({
  apiVersion: 'kustomize.config.k8s.io/v1beta1',
  kind: 'Kustomization',
  ...more,
  resources,
});

export const unit = (id: string, path: string, more = {}) =>
  object('kustomize.toolkit.fluxcd.io/v1', 'Kustomization', id, {
    interval: '1h',
    path,
    prune: true,
    sourceRef: { kind: 'GitRepository', namespace: 'flux-system', name: 'home' },
    ...more,
  });

export const source = object('source.toolkit.fluxcd.io/v1', 'GitRepository', 'flux-system/home', {
  interval: '1h',
  url,
  ref: { branch: 'main' },
});

export const store = (name: string, vault: object) =>
  object('external-secrets.io/v1', 'ClusterSecretStore', name, {
    provider: {
      vault: {
        server: 'https://vault.example.org',
        version: 'v2',
        auth: { kubernetes: { mountPath: 'kubernetes', role: 'eso' } },
        ...vault,
      },
    },
  });

export const secret = (id: string, key: string, name = 'vault') =>
  object('external-secrets.io/v1', 'ExternalSecret', id, {
    secretStoreRef: { kind: 'ClusterSecretStore', name },
    data: [{ secretKey: 'token', remoteRef: { key, property: 'token' } }],
  });

/** `uses` names the Secret that it reads, if any. */
export const workload = (namespace: string, name: string, image = 'example.org/app:1', uses = [name]) =>
  object('apps/v1', 'Deployment', `${namespace}/${name}`, {
    replicas: 1,
    selector: { matchLabels: { name } },
    template: {
      metadata: { labels: { name } },
      spec: { containers: [{ name, image, envFrom: uses.map((each) => ({ secretRef: { name: each } })) }] },
    },
  });

export const application = (name: string, from: object, namespace: string, options: readonly string[] = []) =>
  object('argoproj.io/v1alpha1', 'Application', `argocd/${name}`, {
    project: 'default',
    source: { repoURL: url, targetRevision: 'main', ...from },
    destination: { server: 'https://kubernetes.default.svc', namespace },
    syncPolicy: { automated: { prune: true }, syncOptions: ['CreateNamespace=true', ...options] },
  });

const project = object('argoproj.io/v1alpha1', 'AppProject', 'argocd/default', {
  sourceRepos: ['*'],
  destinations: [{ namespace: '*', server: '*' }],
  clusterResourceWhitelist: [{ group: '*', kind: '*' }],
});

/** Flux applies the directory `root`. Without one, Argo CD applies the Applications in `argocd/`. */
export async function startMiniature(manifests: Record<string, object | string>, root?: string) {
  const files = Object.fromEntries(
    Object.entries(manifests).map(([path, each]) => [
      path,
      typeof each === 'string' ? each : stringify(each),
    ]),
  );
  const paths = new Set(
    [
      ...Object.values(files)
        .join('\n')
        .matchAll(/ key: (\S+)/g),
    ].map(([, path]) => path),
  );
  const deployer =
    root === undefined
      ? [project, application('root', { path: 'argocd' }, 'argocd')]
      : [source, unit('flux-system/flux-system', root)];
  const world = await startBotWorld({
    deployer: root === undefined ? 'argocd' : 'flux',
    seed: { objects: [...deployer, store('vault', { path: 'kv' })] },
    gitSeed: { ...gitHostSeed, files },
    vaultSeed: [...paths].map((path) => ({ path, version: 1, keys: { token: 'password' as const } })),
  });
  onTestFinished(() => world.close());
  await expect.poll(() => world.kubernetes.settled(200)).toBe(true);
  const tokens = { botToken: { env: 'SLACK_BOT_TOKEN' }, appToken: { env: 'SLACK_APP_TOKEN' } };
  return {
    world,
    diff: (number = 1) => world.gitHost.diff(number),
    /** Runs `init --yes`, and restarts the bot with the `gitops` settings that it wrote. */
    async install(answers = {}, overrides = {}) {
      const laptop = await openLaptop(world, { files });
      onTestFinished(() => laptop.remove());
      const ran = await laptop.answer(
        { ...tokens, administrators: 'ada', chart: 'somebody', createSecret: true, ...answers },
        { env: { ...world.env, GIT: world.gitHost.botToken } },
      );
      const written = Object.fromEntries(
        [...(await laptop.files())].filter(([path, text]) => files[path] !== text),
      );
      const specs = Object.values(written).flatMap((text) =>
        parseAllDocuments(text).map((each) => each.toJS()?.spec),
      );
      const values = specs.map((spec) => spec?.values ?? spec?.source?.helm?.valuesObject).find(Boolean);
      const { config } = values ?? expect.fail(ran.text);
      const vault = { ...world.configuration.vault, knownAs: [config.vault.address] };
      const bot = await world.restart({ vault, gitops: config.gitops, ...overrides });
      await expect.poll(() => bot.problems()).toEqual([]);
      const cli = async (words: readonly string[]) => {
        const grants = [{ to: ['terminal'], may: ['admin'], namespaces: ['*'] }];
        await writeFile(
          world.config,
          stringify({ ...world.configuration, vault, gitops: config.gitops, grants }),
        );
        const result = await runProgram(await buildBundle(), ['--config', world.config, ...words], {
          env: world.env,
        });
        return result.out === '' ? expect.fail(result.err) : result;
      };
      return { ...ran, written, config, cli };
    },
  };
}
