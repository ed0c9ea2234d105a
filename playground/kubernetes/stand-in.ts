/** Starts the mock Kubernetes cluster: an API server with simulated controllers. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { manifestsDirectory } from '../files.ts';
import { type Handler, type StandInOptions, startHttpStandIn } from '../http-stand-in.ts';
import type { VaultForSync } from '../vault/for-sync.ts';
import { isPolicyEnforced } from './api/admission.ts';
import { admitAnnotationsOnly, policyName } from './api/admission-annotations.ts';
import { admitJobCopies } from './api/admission-job-copy.ts';
import { isObject, type KubeObject, type Manifest, textAt } from './api/kube-object.ts';
import { Watches } from './api/list-and-watch.ts';
import { ObjectApi, wholeSeconds } from './api/object-api.ts';
import type { AskPod } from './api/object-handlers.ts';
import { type Change, ObjectStore } from './api/object-store.ts';
import { typeOfKind } from './api/resource-types.ts';
import { serveApi } from './api/server.ts';
import { type ReviewedToken, Tokens } from './api/tokens.ts';
import { startArgoRollouts } from './argo-rollouts.ts';
import { startCertManager } from './cert-manager.ts';
import { Passwords, startCloudNativePg } from './cloud-native-pg.ts';
import { type ControllerContext, combineControllers, defaultTiming, type Timing } from './controller.ts';
import { CronJobs } from './cron-jobs.ts';
import { type SimulatedDeployer, startDeployers } from './deployers.ts';
import { startOperator } from './external-secrets/operator.ts';
import { type KubernetesFaults, newFaults } from './faults.ts';
import type { ReadTree } from './flux/build.ts';
import { collectGarbage } from './garbage-collector.ts';
import { startJobs } from './jobs.ts';
import type { AppBehavior } from './pods/behavior.ts';
import { Kubelet, type StartedContainer } from './pods/kubelet.ts';
import { startSelfHeal } from './pods/self-heal.ts';
import { administrator, putObject } from './put-object.ts';
import { readYaml } from './read-yaml.ts';
import { startReloader } from './reloader.ts';
import { startRollouts } from './rollouts.ts';
import { startWorkerJobs } from './worker/jobs.ts';
import type { RunWorker } from './worker/pod.ts';

/** The initial objects of a cluster. Their namespaces are created automatically. */
export interface KubernetesSeed {
  readonly objects: readonly Manifest[];
}

export interface KubernetesOptions extends StandInOptions {
  readonly vault: VaultForSync;
  readonly seed?: KubernetesSeed;
  /** The deployers whose kinds are served. Default: Flux. */
  readonly deployers?: readonly SimulatedDeployer[];
  /** Reads the Git repositories that the deployers fetch. If absent, their objects aren't reconciled. */
  readonly trees?: ReadTree;
  readonly timing?: Partial<Timing>;
  /** Starts without `faults.sanitisedEvents`, so that failures are reported like External Secrets 0.20.4. */
  readonly oldEvents?: boolean;
  /** Handles requests that are proxied to pods through the API server. */
  readonly askPod?: AskPod;
  /** The file with the bot's manifests, whose roles determine its permissions. Default: manifests/chatelaine.yaml. */
  readonly manifests?: string;
  /** Runs the program of a worker's pod. Default: the worker's source, in this process. */
  readonly runWorker?: RunWorker;
  readonly now?: () => Date;
  readonly random?: () => number;
}

export interface KubernetesStandIn {
  readonly url: string;
  readonly port: number;
  readonly faults: KubernetesFaults;
  /** The lines that the worker's pods have printed. */
  readonly workerOutput: readonly string[];
  /** A token for the bot's ServiceAccount. */
  readonly botToken: string;
  /** A token with every permission. */
  readonly adminToken: string;
  /** A kubeconfig as text, for `loadFromString`. */
  kubeconfig(token?: string): string;
  /** Answers a TokenReview, for the mock Vault's Kubernetes auth method. */
  reviewToken(token: string, audiences?: readonly string[]): ReviewedToken;
  /** Issues a token for a ServiceAccount. It lasts ten years, because no kubelet renews the file that it is saved in. */
  issueToken(namespace: string, name: string, audiences?: readonly string[]): string;
  /** All objects of a kind. */
  objects(kind: string, namespace?: string): readonly KubeObject[];
  object(kind: string, namespace: string | undefined, name: string): KubeObject | undefined;
  /** A value from a Secret, for tests. */
  secretValue(namespace: string, name: string, key: string): string | undefined;
  /** Whether the PostgreSQL of a Cluster, such as `home/paperless-db`, accepts this login. */
  canLogIn(cluster: string, user: string, password: string | undefined): boolean;
  /** Sets how the pods of a workload, such as `media/jellyfin`, misbehave. `{}` makes the app healthy again. */
  setBehavior(workload: string, behavior: AppBehavior): void;
  behaviorOf(workload: string): AppBehavior;
  /** The Secret values that the workload's running containers have. */
  valuesOf(workload: string): readonly string[];
  /** The containers of the workload's pods that have started, with their variables and files. */
  containersOf(workload: string): readonly StartedContainer[];
  /** Runs a CronJob, such as `media/backup`, as if it were due. Returns the Job, unless the CronJob may not run. */
  runCronJob(cronJob: string): KubeObject | undefined;
  /** Creates or replaces an object, like an administrator with `kubectl apply`. */
  put(manifest: Manifest): KubeObject;
  /** Removes an object as an administrator. */
  remove(kind: string, namespace: string | undefined, name: string): void;
  /** Reports every change of every object. Returns a function that stops this. */
  onChange(listener: (change: Change) => void): () => void;
  /** Cuts open watches. */
  dropWatches(): void;
  /** Cuts every connection. */
  dropConnections(): void;
  /** Whether all controllers are idle and have no work due within this many milliseconds. */
  settled(ms?: number): boolean;
  close(): Promise<void>;
}

/** Starts an API server on loopback, with the usual controllers and the objects of the seed. */
export async function startKubernetes(options: KubernetesOptions): Promise<KubernetesStandIn> {
  const now = options.now ?? (() => new Date());
  const random = options.random ?? Math.random;
  const timing: Timing = { ...defaultTiming, ...options.timing };
  const store = new ObjectStore();
  const tokens = new Tokens(store, now);
  const watches = new Watches(store, timing.bookmarkMs);
  const faults: KubernetesFaults = newFaults(() => server.dropConnections());
  faults.sanitisedEvents = options.oldEvents !== true;
  const api = new ObjectApi({
    store,
    now,
    random,
    admit(request) {
      if (faults.noAdmissionPolicy) return;
      const find = (kind: string, name: string, within?: string): KubeObject | undefined =>
        store.get(kind, within, name);
      if (isPolicyEnforced(find, policyName)) admitAnnotationsOnly(request);
      admitJobCopies(request, find, () => store.list('ValidatingAdmissionPolicyBinding'));
    },
  });
  const put = (manifest: Manifest): KubeObject => putObject(api, manifest);
  for (const name of ['default', 'kube-system']) {
    put({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } });
  }
  for (const manifest of readManifests(options.manifests)) put(withLastSnapshot(manifest, now()));
  for (const manifest of options.seed?.objects ?? []) put(manifest);
  const issueToken: KubernetesStandIn['issueToken'] = (namespace, name, audiences) =>
    tokens.issue(namespace, name, audiences, 10 * 365 * 86_400).token;
  const botToken = issueToken('chatelaine', 'chatelaine');
  const adminToken = tokens.issueAdministrator();
  const context: ControllerContext = { api, faults, timing, now, random };
  const workerOutput: string[] = [];
  const passwords = new Passwords();
  const kubelet = new Kubelet(context);
  const cronJobs = new CronJobs(context, kubelet);
  const stopCollecting = collectGarbage(api);
  const controllers = combineControllers([
    startOperator({ ...context, vault: options.vault }),
    kubelet.controller,
    startRollouts(context, kubelet),
    startArgoRollouts(context, kubelet),
    startSelfHeal(api, kubelet),
    startReloader(api, timing.reloaderMs),
    startCertManager(context),
    startCloudNativePg(context, passwords),
    ...startDeployers(context, options.deployers ?? ['flux'], options.trees),
    startJobs(context),
    cronJobs.controller,
    startWorkerJobs(context, tokens, { output: workerOutput, runWorker: options.runWorker }),
  ]);
  const answer = serveApi({ api, tokens, watches, faults, askPod: options.askPod });
  const handler: Handler = async (received) => {
    const reply = await answer(received);
    return 'take' in reply ? reply : { ...reply, headers: { date: now().toUTCString(), ...reply.headers } };
  };
  const server = await startHttpStandIn('kubernetes', handler, { ...options, faults });

  return {
    url: server.url,
    port: server.port,
    faults,
    workerOutput,
    botToken,
    adminToken,
    kubeconfig: (token = botToken) => kubeconfig(server.url, token),
    reviewToken: (token, audiences) => tokens.review(token, audiences),
    issueToken,
    objects: (kind, namespace) => store.list(kind, namespace),
    object: (kind, namespace, name) => store.get(kind, namespace, name),
    secretValue(namespace, name, key) {
      const value = store.get('Secret', namespace, name)?.data?.[key];
      return value === undefined ? undefined : Buffer.from(value, 'base64').toString('utf8');
    },
    canLogIn: (cluster, user, password) => passwords.accepts(cluster, user, password),
    setBehavior: (workload, behavior) => kubelet.setBehavior(workload, behavior),
    behaviorOf: (workload) => kubelet.behaviorOf(workload),
    valuesOf: (workload) => kubelet.valuesOf(workload),
    containersOf: (workload) => kubelet.containersOf(workload),
    runCronJob: (cronJob) => cronJobs.run(cronJob),
    put,
    remove: (kind, namespace, name) =>
      void api.remove(typeOfKind(kind), { namespace, name }, {}, { caller: administrator }),
    onChange: (listener) => store.listenToAll(listener),
    dropWatches: () => watches.drop(),
    dropConnections: () => server.dropConnections(),
    settled: (ms = 100) => controllers.idleFor(ms),
    async close() {
      stopCollecting();
      controllers.close();
      await server.close();
    },
  };
}

/** Gives a CronJob a successful run two hours ago, as if the cluster had been taking snapshots for a while. */
function withLastSnapshot(manifest: Manifest, now: Date): Manifest {
  if (manifest.kind !== 'CronJob') return manifest;
  const lastSuccessfulTime = wholeSeconds(new Date(now.getTime() - 2 * 3_600_000));
  return { ...manifest, status: { lastScheduleTime: lastSuccessfulTime, lastSuccessfulTime } };
}

function kubeconfig(url: string, token: string): string {
  return JSON.stringify({
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name: 'playground', cluster: { server: url, 'insecure-skip-tls-verify': true } }],
    users: [{ name: 'playground', user: { token } }],
    contexts: [{ name: 'playground', context: { cluster: 'playground', user: 'playground' } }],
    'current-context': 'playground',
  });
}

const namespace = join(manifestsDirectory, 'flux', 'namespace.yaml');

/** The kinds that determine the bot's permissions, plus the CronJobs that the admission policies refer to. */
const kinds = new Set([
  'Namespace',
  'ServiceAccount',
  'ClusterRole',
  'ClusterRoleBinding',
  'Role',
  'RoleBinding',
  'ValidatingAdmissionPolicy',
  'ValidatingAdmissionPolicyBinding',
  'CronJob',
]);

/**
 * Reads the bot's manifests, so that the mock grants the same permissions as a real cluster. Throws if a file is
 * missing.
 */
export function readManifests(file = join(manifestsDirectory, 'chatelaine.yaml')): readonly Manifest[] {
  return [namespace, file]
    .flatMap((each) => readYaml(readFileSync(each, 'utf8')))
    .filter(isManifest)
    .filter(({ kind }) => kinds.has(kind));
}

function isManifest(value: unknown): value is Manifest {
  return isObject(value) && textAt(value, 'kind') !== undefined && isObject(value['metadata']);
}
