import { startAppLogins } from '../../../playground/app-logins.ts';
import { type ClustersWorld, startClustersWorld } from '../../../playground/clusters/world.ts';
import { gitHostSeed, seedFlux } from '../../../playground/git-host/seed.ts';
import type { CommonFaults, Received } from '../../../playground/http-stand-in.ts';
import type { KubeObject } from '../../../playground/kubernetes/api/kube-object.ts';
import { channels, type SlackSeed } from '../../../playground/slack/seed.ts';
import type { SlackStandIn } from '../../../playground/slack/stand-in.ts';
import { startWorld, type World } from '../../../playground/world.ts';
import { permissionNames } from '../../../src/engine/permissions/permissions.ts';
import { ClusterLog } from './cluster-log.ts';
import type { Evidence, Pull, Version } from './evidence.ts';
import type { StormApp } from './jobs.ts';
import { settleSeconds } from './judge-runs.ts';
import { misbehave, watchDatabases } from './mock-apps.ts';
import { outputOfWorker, recordRestores, workerTroubles } from './mock-worker.ts';
import { forAllClusters, outagesOf, remoteObjectsOf, watchRemote } from './remote-clusters.ts';
import { recordRuns } from './run-log.ts';
import { seedOf } from './seed.ts';

/** The bots' environment: the user interfaces, the available faults, and the recordings. */
export interface Stage {
  readonly slack: SlackStandIn;
  readonly git: GitHost;
  /** The bot's configuration, and the environment variables that it needs. */
  readonly configuration: object;
  readonly env: Readonly<Record<string, string>>;
  readonly faults: Readonly<Record<string, Faults>>;
  /** Other temporary faults, by name. Each returns a function that ends it. */
  readonly troubles: Readonly<Record<string, () => () => void | Promise<void>>>;
  /** The ways in which a remote cluster can become unreachable. */
  readonly outages?: Stage['troubles'];
  /** What a new secret's name starts with, to select the bot's own cluster among several. */
  readonly clusterPrefix?: string;
  /** The bot's current Leases. */
  leases(): Promise<Evidence['leases']>;
  /** Writes the data of an earlier version as a new one, like `kv rollback`. */
  rollBack(path: string, version: number): Promise<void>;
  /** Only with the worker, whose undo has to be confirmed for this version. */
  newestVersion?(path: string): number | undefined;
  lookAround(): Promise<Found>;
  close(): Promise<void>;
}

export interface Faults extends CommonFaults {
  /**
   * The next write requests, up to this number, take effect but get a dropped connection instead of a
   * response.
   */
  loseAnswer: number;
}

/** The Git host, as used by the reviewer. */
export interface GitHost {
  openPulls(): Promise<readonly Pick<Pull, 'number' | 'title'>[]>;
  /** Throws if the host refuses. */
  act(act: 'approve' | 'merge' | 'close', number: number): Promise<void>;
}

/** The evidence for the judge, except for the users' requests and the bots' output. */
export type Found = Omit<Evidence, 'apps' | 'asked' | 'logs' | 'crashes'>;

export interface StageOptions {
  readonly apps: readonly StormApp[];
  readonly workspace: SlackSeed;
  /** With more than one, the others come before the bot's own in rollout order, and read the same Vault. */
  readonly clusters: number;
  /** Whether to install the worker. Only the mock cluster can run its Jobs. */
  readonly worker: boolean;
}

/** The bot's configuration on every stage: the shortest timings, and permissions for everyone. */
export const quickConfiguration = {
  limits: {
    pauseSeconds: 0,
    rotationsPerDay: 50,
    syncSeconds: 20,
    rolloutSeconds: 20,
    settleSeconds,
    watchSeconds: 30,
  },
  operations: { leaseSeconds: 3 },
  grants: [{ to: ['*'], may: [...permissionNames], namespaces: ['*'], paths: ['**'] }],
  // Scheduled rotation needs an alerts channel. People ask in another one, so they don't take alerts for answers.
  alerts: { channel: channels.media, autoRotation: { from: 0, to: 24 } },
  log: { level: 'debug' },
};

/** After this long, a Deployment reports that its hanging rollout has failed. */
const progressDeadlineMs = 5_000;

/** The number of versions that Vault keeps per path. The bot writes at most half that many a day. */
export const keptVersions = 100;

/** The account that approves, merges and closes pull requests. */
export const reviewer = 'sam';

/** A stage with mocks for all servers. */
export async function openStandIns({ apps, workspace, clusters, worker }: StageOptions): Promise<Stage> {
  const received: Found['received'][number][] = [];
  const { objects, vaultSeed } = seedOf(apps);
  const flux = seedFlux(`https://github.com/${gitHostSeed.repository}`);
  const start = clusters > 1 ? startClustersWorld : startWorld;
  const logins = await startAppLogins();
  const checked = apps.filter(({ login }) => login !== undefined);
  const world: World & Partial<ClustersWorld> = await start({
    clusters,
    worker,
    ...(checked.length > 0 && { checks: checked.map(({ name, key }) => logins.checkOf(name, name, key)) }),
    remoteObjects: remoteObjectsOf(apps),
    seed: { objects: [...objects, ...flux] },
    vaultSeed,
    slackSeed: workspace,
    record: (each: Received) => void received.push({ at: Date.now(), ...each }),
    rateLimits: false,
    timing: {
      reconcileMs: 20,
      spreadMs: 10,
      rolloutMs: 100,
      reloaderMs: 20,
      storeRetryMs: 500,
      backoffMs: 200,
      progressDeadlineMs,
    },
    configuration: clusters > 1 ? forAllClusters(quickConfiguration) : quickConfiguration,
  });
  const { slack, vault, kubernetes, gitHost, env, remotes = [] } = world;
  logins.serve(kubernetes);
  for (const { name, login } of checked) logins.keepValues(name, login === 'ignores new values');
  const earlierStages = remotes.map((remote) => watchRemote(remote, apps));
  const { delivered, restarts } = ClusterLog.of(kubernetes);
  const runs = recordRuns(kubernetes, apps);
  const passwords = watchDatabases(world, apps);
  for (const cluster of [...remotes, world]) misbehave(cluster, apps, 2 * progressDeadlineMs);
  const paths = apps.map(({ name }) => name).filter((name) => vault.list().includes(name));
  await Promise.all(paths.map((path) => keepVersions(world, path)));
  const dataOf = rememberData(world, paths);
  const restoredAt = recordRestores(world);
  const person = gitHost.as(reviewer);
  const pulls = (): readonly Pull[] =>
    gitHost.pulls().map(({ number, title, branch, state, merged }) => ({
      number,
      title,
      branch,
      state: merged === undefined ? state : 'merged',
    }));
  const leases = (): Evidence['leases'] =>
    kubernetes.objects('Lease', 'chatelaine').map(({ metadata }) => ({
      name: metadata.name ?? '',
      text: JSON.stringify(metadata.annotations ?? {}),
    }));
  return {
    slack,
    git: {
      openPulls: async () => pulls().filter(({ state }) => state === 'open'),
      async act(act, number) {
        if (act === 'approve') person.review(number, 'approve');
        else await person[act](number);
      },
    },
    configuration: world.configuration,
    env,
    faults: {
      Vault: vault.faults,
      'the API server': kubernetes.faults,
      'the Git host': gitHost.faults,
      ...Object.fromEntries(
        remotes.map((remote) => [`the API server of ${remote.name}`, remote.kubernetes.faults]),
      ),
    },
    troubles: { ...troublesOf(world), ...(worker && workerTroubles(world)) },
    ...(worker && { newestVersion: (path) => vault.read(path)?.version }),
    clusterPrefix: clusters > 1 ? 'production:' : '',
    outages: Object.fromEntries(remotes.flatMap((remote) => Object.entries(outagesOf(remote)))),
    leases: async () => leases(),
    rollBack: async (path, version) => void vault.write(path, dataOf(path, version), reviewer),
    lookAround: async () => ({
      messages: messagesOf(slack),
      received,
      delivered,
      restarts,
      runs,
      earlierStages,
      passwords,
      refusedLogins: logins.refusals,
      versions: vault.list().flatMap((path) =>
        vault.versions(path).map(({ version, state, who }) => ({
          path,
          version,
          state,
          data: dataOf(path, version),
          isRollback: who === reviewer || restoredAt(path, version) !== undefined,
          restoredAt: restoredAt(path, version),
        })),
      ),
      pulls: pulls(),
      branches: gitHost.branches(),
      leases: leases(),
      externalSecrets: kubernetes.objects('ExternalSecret').map(nameOf),
      toleranceMs: 0,
      ...(worker && { workerOutput: outputOfWorker(world) }),
    }),
    close: async () => void (await Promise.all([world.close(), logins.close()])),
  };
}

/** All messages. A direct message also counts as private. */
export function messagesOf(slack: Pick<SlackStandIn, 'history' | 'seed' | 'channelsOf'>): Found['messages'] {
  const people = new Map(
    slack.seed.users.flatMap(({ id }) =>
      slack.channelsOf(id).flatMap((each) => (each.direct ? [[each.id, id] as const] : [])),
    ),
  );
  return slack.history.map((each) => ({ ...each, onlyFor: each.onlyFor ?? people.get(each.channel) }));
}

function troublesOf({ vault, kubernetes }: World): Stage['troubles'] {
  const once = (act: () => void) => () => {
    act();
    return () => undefined;
  };
  return {
    ...Object.fromEntries(
      vault.replicas.map(({ name }) => [
        `${name} is sealed`,
        () => {
          vault.seal(name);
          return () => vault.unseal(name);
        },
      ]),
    ),
    'watches are dropped': once(() => kubernetes.dropWatches()),
    'updates meet conflicts': once(() => void (kubernetes.faults.conflict = 2)),
  };
}

/** Returns a function that reads a version. For `paths`, it can also read deleted versions. */
function rememberData(
  { vault }: World,
  paths: readonly string[],
): (path: string, version: number) => Version['data'] {
  const known = new Map<string, Version['data']>();
  const read = (path: string, version: number): Version['data'] =>
    known.get(`${path} ${version}`) ?? vault.read(path, version)?.data ?? {};
  const remember = (path: string, version: number): void =>
    void known.set(`${path} ${version}`, read(path, version));
  for (const path of paths) remember(path, 1);
  vault.onChange(({ path, version, what }) => {
    if (what === 'written' && paths.includes(path)) remember(path, version);
  });
  return read;
}

function nameOf({ metadata }: KubeObject): string {
  return `${metadata.namespace}/${metadata.name}`;
}

async function keepVersions({ vault }: World, path: string): Promise<void> {
  const answer = await fetch(`${vault.url}/v1/kv/metadata/${path}`, {
    method: 'POST',
    headers: { 'x-vault-token': vault.rootToken },
    body: JSON.stringify({ max_versions: keptVersions }),
  });
  if (!answer.ok) throw new Error(`Vault answered ${answer.status}`);
}
