/** Seeds the real Git host with the homelab's repository, which Flux then applies. */

import { z } from 'zod';
import { accounts, gitHostSeed, homelabFiles, seedFlux } from '../git-host/seed.ts';
import type { GitHostWebsite } from '../git-host/website.ts';
import { seedHomelab } from '../kubernetes/seed.ts';
import { waitFor } from '../wait-for.ts';
import { giteaHost } from './gitea.ts';
import { conditionsOf } from './seed.ts';
import { type GitAccount, NamedManifest, type Servers } from './servers.ts';

/** The homelab's repository on the real Git host. */
export interface SeededRepository {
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
export async function seedRepository(servers: Servers): Promise<SeededRepository> {
  const { git } = servers;
  const key = await git.makeAgeKey();
  const [seeded, people] = await Promise.all([
    git.begin(
      name,
      homelabFiles({ recipient: key.recipient, signer: { selfSigned: {} }, hasDatabases: false }),
    ),
    createAccounts(servers),
  ]);
  const at = `repos/${seeded.path}`;
  for (const each of [git.bot, ...people.values()]) {
    await git.admin.need('PUT', `${at}/collaborators/${each.name}`, { permission: 'write' });
  }
  await git.admin.need('POST', `${at}/branch_protections`, {
    rule_name: 'main',
    enable_push: false,
    enable_merge_whitelist: true,
    merge_whitelist_usernames: [git.admin.name, ...people.keys()],
    enable_status_check: true,
    status_check_contexts: required,
  });
  const host = giteaHost({ repository: seeded.path, required, admin: git.admin, people });
  return { repository: seeded.path, url: seeded.url, identity: key.identity, host };
}

/**
 * Makes Flux run the cluster from the repository. Resolves when Flux has applied everything, and cert-manager
 * has issued the certificates in it. The namespaces must exist.
 */
export async function applyWithFlux(servers: Servers, { url, identity }: SeededRepository): Promise<void> {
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

async function createAccounts({ git }: Servers): Promise<ReadonlyMap<string, GitAccount>> {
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

function hasCondition({ status }: z.infer<typeof Conditions>, type: string): boolean {
  return status.conditions.some((each) => each.type === type && each.status === 'True');
}

/** Returns a message for each object at `path` that isn't Ready. */
async function notReady({ adminApi }: Servers, path: string): Promise<readonly string[]> {
  const { items } = List.parse(await adminApi.need('GET', path));
  if (items.length === 0) return [`nothing at ${path}`];
  return items
    .filter((each) => !hasCondition(each, 'Ready'))
    .map(({ metadata, status }) => {
      const { message = 'no status yet' } = status.conditions.find(({ type }) => type === 'Ready') ?? {};
      return `${metadata.namespace}/${metadata.name}: ${message}`;
    });
}

async function isServed({ adminApi }: Servers, { metadata }: NamedManifest): Promise<boolean> {
  const path = `/apis/apiextensions.k8s.io/v1/customresourcedefinitions/${metadata.name}`;
  return hasCondition(Conditions.parse(await adminApi.need('GET', path)), 'Established');
}
