/** Seeds the real Vault and Kubernetes API server with the homelab's data. */

import { z } from 'zod';
import { accounts, gitHostSeed, homelabFiles, seedFlux } from '../git-host/seed.ts';
import type { GitHostWebsite } from '../git-host/website.ts';
import { seedHomelab } from '../kubernetes/seed.ts';
import { workloadKinds } from '../scene.ts';
import { customOf, drawVersion, type SeedSecret, type VaultSeed } from '../vault/seed.ts';
import { waitFor } from '../wait-for.ts';
import { giteaHost } from './gitea.ts';
import { bot, type GitAccount, NamedManifest, type Servers } from './servers.ts';
import type { AskVault } from './vault.ts';

/** Writes the homelab's secrets to a real Vault. They get as many versions as in the mock, but all are created now. */
export async function plantSecrets(ask: AskVault, seed: VaultSeed, now: number): Promise<void> {
  await Promise.all(seed.map((secret) => plant(ask, secret, now)));
}

async function plant(ask: AskVault, secret: SeedSecret, now: number): Promise<void> {
  const { path, version } = secret;
  for (let cas = 0; cas < version; cas += 1) {
    await ask('POST', `kv/data/${path}`, { options: { cas }, data: drawVersion(secret) });
  }
  const custom = customOf(secret, now - agoMs);
  if (Object.keys(custom).length === 0) return;
  await ask('POST', `kv/metadata/${path}`, { custom_metadata: custom });
}

/** The newest versions are recorded as a few days old, so that they don't count towards the rotation rate limits. */
const agoMs = 4 * 24 * 60 * 60_000;

/**
 * The kinds that aren't seeded directly. manifests/ has already created the store with this Vault's address, Flux
 * applies the ExternalSecrets from Git, and CloudNativePG doesn't run.
 */
const leftOut = ['ClusterSecretStore', 'ExternalSecret', 'Cluster'];

/** The homelab's objects that neither manifests/ nor Flux creates. */
export function homelabObjects(): readonly NamedManifest[] {
  return seedHomelab()
    .objects.filter(({ kind }) => !leftOut.includes(kind))
    .map((object) => withoutReloader(NamedManifest.parse(object)));
}

/**
 * Removes Reloader annotations. Reloader doesn't run here, so the bot would wait for it until the timeout. Without
 * the annotations, the bot restarts workloads itself.
 */
function withoutReloader(object: NamedManifest): NamedManifest {
  const { annotations } = z
    .looseObject({ annotations: z.record(z.string(), z.string()).default({}) })
    .parse(object.metadata);
  const kept = Object.entries(annotations).filter(([key]) => !key.includes('reloader.stakater.com/'));
  return { ...object, metadata: { ...object.metadata, annotations: Object.fromEntries(kept) } };
}

/** The namespaces with workloads. */
export function namespacesOf(objects: readonly NamedManifest[]): readonly string[] {
  const running = objects.filter(({ kind }) => (workloadKinds as readonly string[]).includes(kind));
  return [...new Set(running.map(({ metadata }) => metadata.namespace ?? 'default'))];
}

/** A DaemonSet only gets pods if a node exists. Nothing actually runs on this node. */
const node: NamedManifest = { apiVersion: 'v1', kind: 'Node', metadata: { name: 'homelab-1' } };

/** Applies the objects of the homelab that aren't in Git. */
export async function plantObjects(servers: Servers, objects: readonly NamedManifest[]): Promise<void> {
  await servers.apply([node, ...objects]);
  // A new node is tainted as not ready, and the controller that removes the taint doesn't run here.
  await servers.adminApi.patch('merge', `/api/v1/nodes/${node.metadata.name}`, { spec: { taints: null } });
}

/** Waits until every ExternalSecret is reconciled, all Deployments are ready and the admission policy is enforced. */
export async function isSettled(servers: Servers): Promise<void> {
  await Promise.all([
    waitFor(() => everyoneRead(servers), 'External Secrets to read every ExternalSecret', 60_000),
    waitFor(() => everyoneRuns(servers), 'the workloads to be ready', 60_000),
    policyInForce(servers),
  ]);
}

const ExternalSecrets = z.object({
  items: z.array(
    z.object({
      status: z.object({ conditions: conditionsOf(z.object({ type: z.string() })) }).prefault({}),
    }),
  ),
});

/** Whether every ExternalSecret has a Ready condition. It may be false, because some of them fail on purpose. */
async function everyoneRead({ adminApi }: Servers): Promise<boolean> {
  const body = await adminApi.need('GET', '/apis/external-secrets.io/v1/externalsecrets');
  const { items } = ExternalSecrets.parse(body);
  return items.every(({ status }) => status.conditions.some(({ type }) => type === 'Ready'));
}

const Deployments = z.object({
  items: z.array(
    z.object({
      metadata: z.object({ namespace: z.string() }),
      spec: z.object({ replicas: z.int() }),
      status: z.object({ availableReplicas: z.int().default(0) }).prefault({}),
    }),
  ),
});

async function everyoneRuns({ adminApi }: Servers): Promise<boolean> {
  const { items } = Deployments.parse(await adminApi.need('GET', '/apis/apps/v1/deployments'));
  return items
    .filter(({ metadata }) => metadata.namespace !== bot.namespace)
    .every(({ spec, status }) => status.availableReplicas >= spec.replicas);
}

/** Waits until the admission policy is enforced, which starts a few moments after it is created. */
async function policyInForce(servers: Servers): Promise<void> {
  const asBot = await servers.apiOf(bot);
  const path = '/apis/apps/v1/namespaces/chatelaine/deployments/chatelaine?dryRun=All';
  const forbidden = { spec: { revisionHistoryLimit: 3 } };
  const isRefused = async (): Promise<boolean> =>
    (await asBot.patch('merge', path, forbidden)).status === 422;
  try {
    await waitFor(isRefused, 'the admission policy to be in force', 30_000);
  } finally {
    await asBot.close();
  }
}

/** The homelab's repository on the real Git host. */
export interface PlantedRepository {
  /** `owner/name`. */
  readonly repository: string;
  /** The URL that Flux fetches from. */
  readonly url: string;
  /** The text of the key file that decrypts its bootstrap secrets. */
  readonly identity: string;
  readonly host: GitHostWebsite;
}

const { required } = gitHostSeed;
const name = 'homelab';
/** A minimal CRD, so that HelmReleases can be stored. helm-controller doesn't run here, so nothing reconciles them. */
const helmReleases: NamedManifest = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: 'helmreleases.helm.toolkit.fluxcd.io' },
  spec: {
    group: 'helm.toolkit.fluxcd.io',
    names: {
      kind: 'HelmRelease',
      listKind: 'HelmReleaseList',
      plural: 'helmreleases',
      singular: 'helmrelease',
    },
    scope: 'Namespaced',
    versions: [
      {
        name: 'v2',
        served: true,
        storage: true,
        schema: { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } },
      },
    ],
  },
};

/** Creates the repository, the users' accounts and the branch protection that the guide recommends. */
export async function plantRepository(servers: Servers): Promise<PlantedRepository> {
  const { git } = servers;
  const key = await git.makeAgeKey();
  const [planted, people] = await Promise.all([
    git.begin(
      name,
      homelabFiles({ recipient: key.recipient, signer: { selfSigned: {} }, hasDatabases: false }),
    ),
    joinAll(servers),
  ]);
  const at = `repos/${planted.path}`;
  for (const each of [git.bot, ...people.values()]) {
    await git.admin.need('PUT', `${at}/collaborators/${each.name}`, { permission: 'write' });
  }
  await git.admin.need('POST', `${at}/branch_protections`, {
    rule_name: 'main',
    enable_push: false,
    enable_status_check: true,
    status_check_contexts: required,
  });
  const host = giteaHost({ repository: planted.path, required, admin: git.admin, people });
  return { repository: planted.path, url: planted.url, identity: key.identity, host };
}

/**
 * Makes Flux run the cluster from the repository. Resolves when Flux has applied everything, and cert-manager
 * has issued the certificates in it. The namespaces must exist.
 */
export async function applyByFlux(servers: Servers, { url, identity }: PlantedRepository): Promise<void> {
  await servers.apply([helmReleases, ...fluxNamespaces().map((each) => ageSecret(each, identity))]);
  await waitFor(() => isServed(servers, helmReleases), 'the kind HelmRelease to be served', 20_000);
  await servers.apply(seedFlux(url).map((object) => NamedManifest.parse(object)));
  const lists = [
    '/apis/kustomize.toolkit.fluxcd.io/v1/kustomizations',
    '/apis/cert-manager.io/v1/certificates',
  ];
  let waiting: readonly string[] = [];
  const areReady = async (): Promise<boolean> => {
    waiting = (await Promise.all(lists.map((path) => notReady(servers, path)))).flat();
    return waiting.length === 0;
  };
  await waitFor(areReady, 'Flux to apply the homelab', 120_000).catch((error: Error) => {
    throw new Error([error.message, ...waiting].join('\n'));
  });
}

async function joinAll({ git }: Servers): Promise<ReadonlyMap<string, GitAccount>> {
  const joined = await Promise.all(Object.values(accounts).map((each) => git.join(each)));
  return new Map(joined.map((each) => [each.name, each]));
}

/** Returns the namespaces that need the age key. Flux looks for it in the namespace of each Kustomization. */
function fluxNamespaces(): readonly string[] {
  const own = seedHomelab()
    .objects.filter(({ kind }) => kind === 'Namespace')
    .map(({ metadata }) => metadata.name ?? '');
  return [...own, 'cert-manager', 'flux-system'];
}

function ageSecret(namespace: string, identity: string): NamedManifest {
  const metadata = { name: 'sops-age', namespace };
  return { apiVersion: 'v1', kind: 'Secret', metadata, stringData: { 'age.agekey': identity } };
}

const Condition = z.object({ type: z.string(), status: z.string(), message: z.string().optional() });
const Conditions = z.object({
  metadata: z.object({ namespace: z.string().optional(), name: z.string() }),
  status: z.object({ conditions: conditionsOf(Condition) }).prefault({}),
});
const List = z.object({ items: z.array(Conditions) });

function has({ status }: z.infer<typeof Conditions>, type: string): boolean {
  return status.conditions.some((each) => each.type === type && each.status === 'True');
}

/** Returns a message for each object at `path` that isn't Ready. */
async function notReady({ adminApi }: Servers, path: string): Promise<readonly string[]> {
  const { items } = List.parse(await adminApi.need('GET', path));
  if (items.length === 0) return [`nothing at ${path}`];
  return items
    .filter((each) => !has(each, 'Ready'))
    .map(({ metadata, status }) => {
      const { message = 'no status yet' } = status.conditions.find(({ type }) => type === 'Ready') ?? {};
      return `${metadata.namespace}/${metadata.name}: ${message}`;
    });
}

async function isServed({ adminApi }: Servers, { metadata }: NamedManifest): Promise<boolean> {
  const path = `/apis/apiextensions.k8s.io/v1/customresourcedefinitions/${metadata.name}`;
  return has(Conditions.parse(await adminApi.need('GET', path)), 'Established');
}

/** Returns a schema for a list of conditions. Controllers write null until the first condition exists. */
function conditionsOf<T extends z.ZodType>(condition: T) {
  return z
    .array(condition)
    .nullish()
    .transform((all) => all ?? []);
}
