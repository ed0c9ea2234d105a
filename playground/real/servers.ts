import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { z } from 'zod';

/*
 * The only file of the playground that depends on test/servers. Building and starting real servers belongs to
 * the tests, and the playground with --real is their cluster plus a page. It is loaded only on demand.
 */

const builder = fileURLToPath(new URL('../../test/servers/build.ts', import.meta.url));
/** Everything but HashiCorp's Vault and the programs that only tests need. */
const needed = ['kubernetes', 'openbao', 'external-secrets', 'flux', 'cert-manager', 'gitea', 'age'];

/**
 * Builds the real servers if necessary, and starts them: three replicas of OpenBao, an API server with its
 * controllers, External Secrets, Flux, cert-manager and Gitea. None of them outlives this process. Throws if
 * Go or a C compiler is missing, after the builder has said what to install, or if a server doesn't start.
 */
export async function startServers(tell: (line: string) => void): Promise<Servers> {
  await build();
  const [servers, { applyManifests }, { startKubelet }, { makeBareRepository }, { makeAgeKey }] =
    await Promise.all([
      import('../../test/servers/cluster.ts'),
      import('../../test/servers/manifests.ts'),
      import('../../test/servers/kubelet.ts'),
      import('../../test/servers/bare-repository.ts'),
      import('../../test/servers/sops.ts'),
    ]);
  await needGitea();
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

/** Gitea is the one that needs a C compiler. */
async function needGitea(): Promise<void> {
  const { whyNot } = await import('../../test/servers/locate.ts');
  const reason = await whyNot('gitea');
  if (reason !== false) throw new Error(`${reason}; the playground without --real needs none`);
}

/** Runs the builder. Its output goes to stderr, because with --say stdout has only the conversation. */
async function build(): Promise<void> {
  // In a process group of its own, so that the compilers end with it even if only we are told to end.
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

/** An object to apply, as somebody writes it. */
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
  /** Returns the answer's body. Throws if the status isn't 2xx. */
  need(method: string, path: string, body?: unknown): Promise<unknown>;
  /** Passes on each object of a collection, and each later version of it, until the returned function is called. */
  watch(path: string, onObject: (object: unknown) => void): () => Promise<void>;
}

interface Replica {
  readonly name: string;
  readonly address: string;
}

/** OpenBao with several replicas and Raft. `address` leads to the active one. */
export interface VaultServers {
  readonly address: string;
  readonly rootToken: string;
  readonly replicas: readonly Replica[];
  /** Waits until there is an active replica, and returns it. */
  active(): Promise<Replica>;
  seal(replica: Replica): Promise<void>;
  unseal(replica: Replica): Promise<void>;
  kill(replica: Replica): Promise<void>;
  /** The replica starts sealed. */
  start(replica: Replica): Promise<void>;
}

/** An account on the Git host. */
export interface GitAccount {
  readonly name: string;
  readonly token: string;
  /** Calls the host's API, `repos/…`. Returns any answer, whatever its status. */
  call(method: string, path: string, body?: unknown): Promise<Answer>;
  /** Returns the answer's body. Throws what the host said if the status isn't 2xx. */
  need(method: string, path: string, body?: unknown): Promise<unknown>;
}

/** A Gitea, and a Flux that fetches from it. */
interface GitServers {
  readonly address: string;
  /** Owns all repositories. */
  readonly admin: GitAccount;
  /** The bot's own account. It has no rights until it is given some. */
  readonly bot: GitAccount;
  /** Creates a person's account, which also has no rights yet. */
  join(name: string): Promise<GitAccount>;
  /** Creates a private repository with these files on `main`. Flux can fetch it from `url`. */
  begin(
    name: string,
    files: Readonly<Record<string, string>>,
  ): Promise<{ readonly path: string; readonly url: string }>;
  /** Creates an age key: the recipient to encrypt to, and the text of the file that decrypts. */
  makeAgeKey(): Promise<{ readonly recipient: string; readonly identity: string }>;
}

/** The real servers behind the playground, set up as manifests/ describes. */
export interface Servers {
  /** The API server's address, and its certificate as PEM. */
  readonly url: string;
  readonly ca: string;
  readonly vault: VaultServers;
  readonly git: GitServers;
  /** Removed when the servers stop. */
  readonly folder: string;
  /** The administrator's access, for seeding and for the page. The bot never gets it. */
  readonly adminApi: ClusterApi;
  apiOf(account: Account): Promise<ClusterApi & { close(): Promise<void> }>;
  /** Issues a token for an account. Without an audience, it is for the API server itself. */
  tokenOf(account: Account, audience?: string): Promise<string>;
  /** Applies objects like Flux does, namespaces first. */
  apply(objects: readonly NamedManifest[]): Promise<void>;
  /** There are no nodes, so this marks all pods there as ready, until the returned function is called. */
  startKubelet(namespaces: readonly string[]): () => Promise<void>;
  /** Stops all servers and removes the folder. Safe to repeat. */
  stop(): Promise<void>;
}

/** The account that manifests/ creates for the bot. */
export const bot: Account = { namespace: 'chatelaine', name: 'chatelaine' };
