/** Runs the real Argo CD: its application controller, repo server and Redis, and optionally its ApplicationSet controller. */

import { randomBytes } from 'node:crypto';
import { mkdir, symlink } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { fetch } from 'undici';
import { freePort } from '../../../playground/free-port.ts';
import type { Api } from './api.ts';
import type { ControlPlane } from './control-plane.ts';
import { filesOf, programPath } from './locate.ts';
import { applyCrds, applyManifests, type Manifest } from './manifests.ts';
import type { Processes } from './processes.ts';
import { until } from './until.ts';

const namespace = 'argocd';

/** The real Argo CD, without its API server and UI. Its project `default` allows everything. */
export interface ArgoCd {
  readonly namespace: string;
  /** Gives Argo CD the credentials for a private repository. A `file://` repository needs none. */
  addRepository(url: string, account: { readonly name: string; readonly token: string }): Promise<void>;
}

/** Starts one Argo CD component, and resolves when the URL `health` responds with a success. */
type StartComponent = (name: string, args: readonly string[], health: string) => Promise<void>;

/**
 * Starts Argo CD with its CRDs, and resolves when it is ready. It accepts Applications in every namespace. It polls
 * Git only once an hour, so it sees a new commit only after a refresh.
 */
export async function startArgoCd(
  processes: Processes,
  plane: Pick<ControlPlane, 'url' | 'adminFile'>,
  api: Api,
  { applicationSets }: { readonly applicationSets: boolean },
): Promise<ArgoCd> {
  const start = await componentStarter(processes, plane);
  const redis = await startRedis(processes);
  const kinds = ['applications', 'appprojects', ...(applicationSets ? ['applicationsets'] : [])];
  const [repoServer] = await Promise.all([
    startRepoServer(start, redis),
    ...kinds.map((kind) => applyCrds(api, join(filesOf('argo-cd-crds'), `${kind}.yaml`))),
  ]);
  await applyManifests(api, settings());
  const shared = [`--kubeconfig=${plane.adminFile}`, `--namespace=${namespace}`, '--repo-server-plaintext'];
  await Promise.all([
    startController(start, [...shared, `--repo-server=${repoServer}`, `--redis=${redis}`]),
    applicationSets && startSetController(start, [...shared, `--argocd-repo-server=${repoServer}`]),
  ]);
  return {
    namespace,
    addRepository: (url, { name, token }) =>
      api.need('POST', `/api/v1/namespaces/${namespace}/secrets`, {
        metadata: { generateName: 'repository-', labels: { 'argocd.argoproj.io/secret-type': 'repository' } },
        stringData: { type: 'git', url, username: name, password: token },
      }),
  };
}

async function componentStarter(
  processes: Processes,
  plane: Pick<ControlPlane, 'url' | 'adminFile'>,
): Promise<StartComponent> {
  const folder = join(processes.folder, 'argo-cd');
  await mkdir(folder);
  // The repo server runs these by name. Git runs `argocd` to ask for a repository's password.
  for (const name of ['argocd', 'kustomize', 'helm'])
    await symlink(await programPath(name), join(folder, name));
  // Nothing listens on this reserved port, so a remote base or chart fails instead of being downloaded.
  const noNetwork = `http://127.0.0.1:${await freePort()}`;
  const env = {
    PATH: [folder, process.env['PATH']].join(delimiter),
    KUBECONFIG: plane.adminFile,
    // This makes the destination https://kubernetes.default.svc refer to the cluster in KUBECONFIG.
    ARGOCD_FAKE_IN_CLUSTER: 'true',
    ARGOCD_GPG_ENABLED: 'false',
    ARGOCD_ASK_PASS_SOCK: join(folder, 'ask-pass.sock'),
    ARGOCD_SSH_DATA_PATH: folder,
    ARGOCD_TLS_DATA_PATH: folder,
    ARGOCD_PLUGINSOCKFILEPATH: folder,
    GIT_ALLOW_PROTOCOL: 'file:http',
    http_proxy: noNetwork,
    https_proxy: noNetwork,
    no_proxy: `127.0.0.1,localhost,${new URL(plane.url).hostname}`,
  };
  return async (component, args, health) => {
    const name = `argocd-${component}`;
    const server = processes.start({
      name,
      program: join(folder, 'argocd'),
      args: [...args, '--logformat=text'],
      // One binary contains all components, and this variable selects one.
      env: { ...env, ARGOCD_BINARY_NAME: name },
    });
    const isReady = async (): Promise<boolean> => (await fetch(health)).ok;
    await until(isReady, { what: `${name} to be ready`, deadlineMs: 60_000, check: server.check });
  };
}

/** Returns the address of Redis. Its clients retry until it is ready. */
export async function startRedis(processes: Processes): Promise<string> {
  const port = await freePort();
  processes.start({
    name: 'redis',
    program: await programPath('redis-server'),
    args: ['--bind', '127.0.0.1', '--port', String(port), '--save', '', '--appendonly', 'no'],
  });
  return `127.0.0.1:${port}`;
}

/** Returns the repo server's address. */
async function startRepoServer(start: StartComponent, redis: string): Promise<string> {
  const [port, metrics] = [await freePort(), await freePort()];
  const args = [
    '--address=127.0.0.1',
    `--port=${port}`,
    '--metrics-address=127.0.0.1',
    `--metrics-port=${metrics}`,
    `--redis=${redis}`,
    '--disable-tls',
  ];
  await start('repo-server', args, `http://127.0.0.1:${metrics}/healthz`);
  return `127.0.0.1:${port}`;
}

async function startController(start: StartComponent, shared: readonly string[]): Promise<void> {
  const metrics = await freePort();
  const args = [
    ...shared,
    // This is the only listener on all interfaces. No flag changes its address, and the controller exits without it.
    `--metrics-port=${metrics}`,
    // The commit server is never used, but its default address is a host name.
    `--commit-server=127.0.0.1:${await freePort()}`,
    '--application-namespaces=*',
    '--app-resync=3600',
    '--self-heal-timeout-seconds=1',
    // By default, the controller keeps the old status for three minutes if it can't generate the manifests.
    '--repo-error-grace-period-seconds=0',
  ];
  await start('application-controller', args, `http://127.0.0.1:${metrics}/healthz`);
}

async function startSetController(start: StartComponent, shared: readonly string[]): Promise<void> {
  const [metrics, probe, webhook] = [await freePort(), await freePort(), await freePort()];
  const args = [
    ...shared,
    `--metrics-addr=127.0.0.1:${metrics}`,
    `--probe-addr=127.0.0.1:${probe}`,
    `--webhook-addr=127.0.0.1:${webhook}`,
    '--enable-scm-providers=false',
  ];
  await start('applicationset-controller', args, `http://127.0.0.1:${metrics}/metrics`);
}

/** The objects that an Argo CD installation has before its first Application. */
function settings(): readonly Manifest[] {
  const labels = { 'app.kubernetes.io/part-of': 'argocd' };
  // Upstream's default excludes these too. Leases change constantly, and each change costs CPU time.
  const exclusions = [{ apiGroups: ['coordination.k8s.io'], kinds: ['Lease'] }];
  return [
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } },
    {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { name: 'argocd-cm', namespace, labels },
      data: { 'resource.exclusions': JSON.stringify(exclusions) },
    },
    {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name: 'argocd-secret', namespace, labels },
      stringData: { 'server.secretkey': randomBytes(16).toString('hex') },
    },
    {
      apiVersion: 'argoproj.io/v1alpha1',
      kind: 'AppProject',
      metadata: { name: 'default', namespace },
      spec: {
        sourceRepos: ['*'],
        sourceNamespaces: ['*'],
        destinations: [{ server: '*', namespace: '*' }],
        clusterResourceWhitelist: [{ group: '*', kind: '*' }],
      },
    },
  ];
}
