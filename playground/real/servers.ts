/**
 * Starts the real servers for --real. This is the only playground file that depends on test/real/servers, which builds and
 * starts the same servers for the tests. That code is loaded on demand.
 */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { z } from 'zod';

const builder = fileURLToPath(new URL('../../test/real/servers/build.ts', import.meta.url));
/** The programs to build: all except HashiCorp Vault and those that only tests need. */
const needed = ['kubernetes', 'openbao', 'external-secrets', 'flux', 'cert-manager', 'gitea', 'age'];

/**
 * Builds the real servers if necessary, and starts them: three OpenBao nodes, an API server with its controllers,
 * External Secrets, Flux, cert-manager and Gitea. None of them outlives this process. Throws if a server doesn't
 * start, or if Go or a C compiler is missing. In that case the builder has printed what to install.
 */
export async function startServers(tell: (line: string) => void): Promise<Servers> {
  // The npm package doesn't include the test code.
  if (!existsSync(builder))
    throw new Error('--real requires a clone of the repository. Run `npm run playground -- --real` there.');
  await build();
  const [servers, { applyManifests }, { startKubelet }, { makeBareRepository }, { makeAgeKey }] =
    await Promise.all([
      import('../../test/real/servers/cluster.ts'),
      import('../../test/real/servers/manifests.ts'),
      import('../../test/real/servers/kubelet.ts'),
      import('../../test/real/servers/bare-repository.ts'),
      import('../../test/real/servers/sops.ts'),
    ]);
  await assertGiteaAvailable();
  tell('Starting OpenBao (3 replicas), Kubernetes, External Secrets, Flux, cert-manager and Gitea…');
  const cluster = await servers.startCluster({ vault: 'raft', flux: true, certManager: true, gitea: true });
  const { gitea, flux, folder } = cluster;
  return {
    ...cluster,
    git: {
      ...gitea,
      makeAgeKey,
      async begin(name, files) {
        const seed = await makeBareRepository(join(folder, `${name}.git`));
        await seed.commit('main', 'Begin the cluster', files);
        const repository = await gitea.push(name, seed.folder);
        flux.source.serve(repository.url, repository.folder);
        return repository;
      },
    },
    apply: (objects) => applyManifests(cluster.adminApi, objects),
    startKubelet: (namespaces) => startKubelet(cluster.adminApi, namespaces),
  };
}

/** Throws if Gitea is unavailable. It is the only server that needs a C compiler. */
async function assertGiteaAvailable(): Promise<void> {
  const { whyNot } = await import('../../test/real/servers/locate.ts');
  const reason = await whyNot('gitea');
  if (reason !== false) throw new Error(`${reason}; the playground without --real needs none`);
}

/** Runs the builder. Its output goes to stderr, because with --say stdout has only the conversation. */
async function build(): Promise<void> {
  // Use a separate process group, so that a signal sent only to this process can be forwarded to the compilers too.
  const child = spawn(process.execPath, [builder, ...needed], {
    stdio: ['ignore', 2, 2],
    detached: true,
  });
  const end = (): void => {
    if (child.pid !== undefined) process.kill(-child.pid, 'SIGTERM');
  };
  process.once('SIGINT', end).once('SIGTERM', end);
  try {
    const [code] = await once(child, 'close');
    if (code === null) throw new Error('building the real servers was interrupted');
    if (code !== 0)
      throw new Error('the real servers are not built; the playground without --real needs none');
  } finally {
    process.off('SIGINT', end).off('SIGTERM', end);
  }
}

/** A ServiceAccount of the cluster. */
interface Account {
  readonly namespace: string;
  readonly name: string;
}

/** The manifest of an object to apply. */
export const NamedManifest = z.looseObject({
  apiVersion: z.string(),
  kind: z.string(),
  metadata: z.looseObject({ name: z.string(), namespace: z.string().optional() }),
});
export type NamedManifest = z.infer<typeof NamedManifest>;

interface Answer {
  readonly status: number;
  readonly body: unknown;
}

/** Plain HTTP calls to the API server with one account. */
interface ClusterApi {
  call(method: string, path: string, body?: unknown): Promise<Answer>;
  patch(type: 'merge', path: string, body: unknown): Promise<Answer>;
  /** Returns the response body. Throws if the status isn't 2xx. */
  need(method: string, path: string, body?: unknown): Promise<unknown>;
  /** Passes on each object of a collection, and each later version of it, until the returned function is called. */
  watch(path: string, onObject: (object: unknown) => void): () => Promise<void>;
}

interface Replica {
  readonly name: string;
  readonly address: string;
}

/** An OpenBao cluster with Raft storage. `address` routes to the active node. */
export interface VaultServers {
  readonly address: string;
  readonly rootToken: string;
  readonly replicas: readonly Replica[];
  /** Waits until a node is active, and returns it. */
  active(): Promise<Replica>;
  seal(replica: Replica): Promise<void>;
  unseal(replica: Replica): Promise<void>;
  kill(replica: Replica): Promise<void>;
  /** Starts a node, which comes up sealed. */
  start(replica: Replica): Promise<void>;
}

/** An account on the Git host. */
export interface GitAccount {
  readonly name: string;
  readonly token: string;
  /** Calls the Git host's API at a path such as `repos/…`. Returns the response regardless of its status. */
  call(method: string, path: string, body?: unknown): Promise<Answer>;
  /** Returns the response body. Throws the Git host's error message if the status isn't 2xx. */
  need(method: string, path: string, body?: unknown): Promise<unknown>;
}

/** A Gitea server that Flux fetches from. */
interface GitServers {
  readonly address: string;
  /** The account that owns all repositories. */
  readonly admin: GitAccount;
  /** The bot's account, which starts without permissions. */
  readonly bot: GitAccount;
  /** Creates a user account without permissions. */
  join(name: string): Promise<GitAccount>;
  /** Creates a private repository with these files on `main`. Flux can fetch it from `url`. */
  begin(
    name: string,
    files: Readonly<Record<string, string>>,
  ): Promise<{ readonly path: string; readonly url: string }>;
  /** Creates an age key. `recipient` is the public key, and `identity` is the text of the private key file. */
  makeAgeKey(): Promise<{ readonly recipient: string; readonly identity: string }>;
}

/** The real servers behind the playground, set up as manifests/ describes. */
export interface Servers {
  /** The API server's address, and its certificate as PEM. */
  readonly url: string;
  readonly ca: string;
  readonly vault: VaultServers;
  readonly git: GitServers;
  /** A temporary directory, which is removed when the servers stop. */
  readonly folder: string;
  /** Admin access, for seeding and for the page. The bot never gets it. */
  readonly adminApi: ClusterApi;
  apiOf(account: Account): Promise<ClusterApi & { close(): Promise<void> }>;
  /** Issues a token for an account. Without an audience, it is for the API server itself. */
  tokenOf(account: Account, audience?: string): Promise<string>;
  /** Applies objects like Flux does, namespaces first. */
  apply(objects: readonly NamedManifest[]): Promise<void>;
  /** Simulates a kubelet by marking all pods in these namespaces as ready. Returns a function that stops it. */
  startKubelet(namespaces: readonly string[]): () => Promise<void>;
  /** Stops all servers and removes the folder. Safe to repeat. */
  stop(): Promise<void>;
}

/** The account that manifests/ creates for the bot. */
export const bot: Account = { namespace: 'chatelaine', name: 'chatelaine' };
