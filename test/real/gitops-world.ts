import { join } from 'node:path';
import { people } from '../../playground/slack/seed.ts';
import type { Place } from '../scenarios/bot/find-leaks.ts';
import type { Person } from '../scenarios/contract/forge/contract-forge.ts';
import { type BotSite, type SiteOptions, startSite } from './bot-world.ts';
import { personOn } from './gitea-person.ts';
import {
  type BareRepository,
  type Changes,
  git,
  makeBareRepository,
  openBareRepository,
} from './servers/bare-repository.ts';
import type { ClusterWith } from './servers/cluster.ts';
import { applyFolder, type FluxFolder } from './servers/flux-folder.ts';
import type { ForgeRepository } from './servers/gitea.ts';
import { startProxy } from './servers/record-proxy.ts';
import { type AgeKey, makeAgeKey } from './servers/sops.ts';
import { until } from './servers/until.ts';

/** The real servers that a proposal needs. */
export const gitopsServers = { flux: true, gitea: true } as const;
export type GitopsCluster = ClusterWith<typeof gitopsServers>;

/** A cluster with a Git host, whichever deployer it runs. */
export type GitHostCluster = ClusterWith<{ readonly gitea: true }>;

/** The directory of the repository's apps. */
export const appsFolder = 'kubernetes/apps/media';

/** A repository on the Git host, whose `main` only accepts pull requests. */
export interface HostedRepository {
  readonly repository: ForgeRepository;
  /** The repository's directory on the Git host's disk. */
  readonly bare: BareRepository;
  readonly reviewer: Person;
  /** The Slack requester, using the repository owner's account. */
  readonly owner: Person;
  /**
   * Changes `main` directly on the Git host's disk, regardless of branch protection and concurrent merges.
   */
  change(message: string, changes: Changes): Promise<void>;
  branchOf(number: number): Promise<string>;
  /** Closes a pull request as the reviewer, without merging. */
  closePull(number: number): Promise<void>;
}

/** A hosted repository that Flux applies. */
export interface Homelab extends HostedRepository {
  readonly applied: FluxFolder;
}

/** An existing app whose directory has its own kustomization. */
export function appFiles(name: string, more: Readonly<Record<string, string>> = {}): Changes {
  const resources = ['configmap.yaml', ...Object.keys(more)];
  const kustomization = `---
# yaml-language-server: $schema=https://json.schemastore.org/kustomization
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
${resources.map((file) => `  - ./${file}\n`).join('')}`;
  const folder = `${appsFolder}/${name}/app`;
  return {
    [`${folder}/kustomization.yaml`]: kustomization,
    [`${folder}/configmap.yaml`]: `---\napiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: ${name}\n`,
    ...Object.fromEntries(Object.entries(more).map(([file, text]) => [`${folder}/${file}`, text])),
  };
}

function externalSecret(name: string, target: string, reads: string): string {
  return `---
apiVersion: external-secrets.io/v1
kind: ExternalSecret
metadata:
  name: ${name}
spec:
  refreshInterval: 1h
  secretStoreRef:
    kind: ClusterSecretStore
    name: vault
  target:
    name: ${name}-secret
${target}${reads}`;
}

/** An ExternalSecret that reads keys of its own path by name. */
export function readsByName(name: string, keys: readonly string[]): string {
  const entries = keys.map(
    (key) => `    - secretKey: ${key}
      remoteRef:
        key: kv/data/media/${name}
        property: ${key}
`,
  );
  return externalSecret(name, '', `  data:\n${entries.join('')}`);
}

/**
 * An ExternalSecret that extracts a whole path, by default its own. If lines are given, a template selects
 * the Secret's keys.
 */
export function readsWhole(
  name: string,
  {
    path = name,
    lines = {},
  }: { readonly path?: string; readonly lines?: Readonly<Record<string, string>> } = {},
): string {
  const data = Object.entries(lines).map(([key, text]) => `        ${key}: '${text}'\n`);
  const template = data.length === 0 ? '' : `    template:\n      data:\n${data.join('')}`;
  return externalSecret(name, template, `  dataFrom:\n    - extract:\n        key: kv/data/media/${path}\n`);
}

/** Creates an age key, and configures Flux to decrypt with it. */
export async function giveFluxAgeKey({
  adminApi,
}: Pick<GitopsCluster, 'adminApi'>): Promise<AgeKey & { readonly files: Changes; readonly spec: object }> {
  const key = await makeAgeKey();
  await adminApi.need('POST', '/api/v1/namespaces/flux-system/secrets', {
    metadata: { name: 'sops-age' },
    stringData: { 'identity.agekey': key.identity },
  });
  const rule = {
    path_regex: '\\.sops\\.ya?ml$',
    encrypted_regex: '^(data|stringData)$',
    age: key.recipient,
  };
  return {
    ...key,
    files: { '.sops.yaml': JSON.stringify({ creation_rules: [rule] }) },
    spec: { decryption: { provider: 'sops', secretRef: { name: 'sops-age' } } },
  };
}

export interface HomelabOptions {
  readonly files: Changes;
  /** The directory that Flux applies. Default: the apps directory. */
  readonly path?: string;
  /** Extra fields for the Kustomization's spec. */
  readonly spec?: object;
}

/** Creates the repository, gives both accounts access, and configures Flux to apply it. */
export async function seedHomelab(
  cluster: GitopsCluster,
  { files, path = appsFolder, spec = {} }: HomelabOptions,
): Promise<Homelab> {
  const { flux, adminApi } = cluster;
  const hosted = await hostRepository(cluster, files);
  const { repository, bare } = hosted;
  flux.source.serve(repository.url, repository.folder);
  const applied = await applyFolder(adminApi, {
    namespace: flux.namespace,
    name: 'apps',
    url: repository.url,
    path: `./${path}`,
    spec: { targetNamespace: 'media', ...spec },
  });
  await applied.applied(await bare.resolve('main'));
  return { ...hosted, applied };
}

/** Creates a repository with a protected `main`, and gives the bot and the reviewer write access. Nothing deploys it. */
export async function hostRepository(
  { gitea, folder }: Pick<GitHostCluster, 'gitea' | 'folder'>,
  files: Changes,
  name = 'home-ops',
): Promise<HostedRepository> {
  const seed = await makeBareRepository(join(folder, `seed-${name}.git`));
  await seed.commit('main', 'Begin', files);
  const repository = await gitea.push(name, seed.folder);
  const at = `repos/${repository.path}`;
  for (const account of [gitea.bot, gitea.reviewer]) {
    await gitea.admin.need('PUT', `${at}/collaborators/${account.name}`, { permission: 'write' });
  }
  await gitea.admin.need('POST', `${at}/branch_protections`, {
    rule_name: 'main',
    enable_push: false,
  });
  const bare = openBareRepository(repository.folder);
  return {
    repository,
    bare,
    async change(message, changes) {
      const committed = (): Promise<boolean> => bare.commit('main', message, changes).then(() => true);
      await until(committed, { what: `main to take: ${message}` });
    },
    reviewer: personOn(at, gitea.reviewer),
    owner: personOn(at, gitea.admin),
    branchOf: async (number) => (await gitea.reviewer.need('GET', `${at}/pulls/${number}`)).head.ref,
    closePull: (number) => gitea.reviewer.need('PATCH', `${at}/pulls/${number}`, { state: 'closed' }),
  };
}

export interface GitopsSiteOptions extends SiteOptions {
  readonly cluster: GitHostCluster;
  readonly homelab: HostedRepository;
  /** Overrides for the `git` section of the configuration. */
  readonly git?: object;
}

/** A site whose bots open pull requests on the Git host, also through a proxy. */
export async function startGitopsSite(options: GitopsSiteOptions): Promise<BotSite> {
  const { cluster, homelab, bundle, record, gate } = options;
  const { gitea } = cluster;
  const passing = { ...(record === undefined ? {} : { record }), ...(gate === undefined ? {} : { gate }) };
  const forge = await startProxy({ ...passing, name: 'gitea', to: gitea.address });
  const site = await startSite({
    ...options,
    bundle: { ...bundle, env: { ...bundle.env, GIT_TOKEN: gitea.bot.token } },
    configuration: {
      grants: [{ to: [people.requester], may: ['read', 'propose', 'remove'], namespaces: ['media'] }],
      git: {
        host: 'gitea',
        address: forge.url,
        repository: homelab.repository.path,
        auth: { token: { env: 'GIT_TOKEN' } },
        people: { [people.admin]: [gitea.reviewer.name], [people.requester]: [gitea.admin.name] },
        pollSeconds: 1,
        ...options.git,
      },
      ...options.configuration,
    },
  });
  const close = async (): Promise<void> => {
    await site.close();
    await forge.close();
  };
  return { ...site, close };
}

/** Every object on the Git host, including those of deleted branches, and the data of each pull request. */
export async function allOfGit(
  { gitea }: Pick<GitHostCluster, 'gitea'>,
  { repository }: HostedRepository,
): Promise<readonly Place[]> {
  const at = ['--git-dir', repository.folder];
  const listed = await git([...at, 'cat-file', '--batch-check', '--batch-all-objects']);
  const shas = listed
    .split('\n')
    .flatMap((line) => (/ (?:blob|commit) /.test(line) ? [line.split(' ')[0] ?? ''] : []));
  const text = await git([...at, 'cat-file', '--batch'], `${shas.join('\n')}\n`);
  const pulls = await gitea.admin.need('GET', `repos/${repository.path}/pulls?state=all`);
  return [
    { at: 'git objects', text },
    ...pulls.map((pull: { readonly number: number }) => ({
      at: `pull request ${pull.number}`,
      text: JSON.stringify(pull),
    })),
  ];
}
