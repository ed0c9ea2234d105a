/** Deploys this machine's servers under the image names, Services and variables of their usual charts. */

import { chmod, mkdir, mkdtemp, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { cacheRoot } from '../../servers/cache.ts';
import { applyManifests, type Manifest } from '../../servers/manifests.ts';
import { addBusybox, importImage } from '../../servers/pods/images.ts';
import type { PodCluster } from '../../servers/pods/pod-cluster.ts';
import { until } from '../../servers/until.ts';
import { vaultCall } from '../../support.ts';
import { isReady, listPods } from '../pod.ts';

type Values = Readonly<Record<string, string>>;

export interface ChartLike {
  /** `namespace/name`, which is also its Vault path. */
  readonly id: string;
  readonly kind: 'Deployment' | 'StatefulSet';
  readonly image: string;
  /** The programs that the image has, by their path in it. */
  readonly programs?: Values;
  readonly files?: Values;
  /** The first version of its path, which an ExternalSecret extracts. */
  readonly values?: Values;
  /** A value in braces names a key of its Secret. */
  readonly env?: Values;
  readonly script: string;
  /** An init container, with variables of its own. */
  readonly init?: { readonly name: string; readonly script: string; readonly env: Values };
  /** The readiness probe connects to the first. */
  readonly ports?: Readonly<Record<string, number>>;
  /** Each Service's ports, with their names in the container. */
  readonly services?: Readonly<Record<string, { ports: Values; isHeadless?: true }>>;
}

/** Resolves when its pod is ready. */
export async function deployLikeChart(cluster: PodCluster, app: ChartLike): Promise<void> {
  const { adminApi, vault } = cluster;
  const [namespace = '', name = ''] = app.id.split('/');
  await Promise.all([
    importImage(app.image, { Env: ['PATH=/bin:/usr/bin'] }, (root) => fillImage(root, app)),
    adminApi.call('POST', '/api/v1/namespaces', { metadata: { name: namespace } }),
  ]);
  if (app.values !== undefined) {
    const data = { options: { cas: 0 }, data: app.values };
    await vaultCall(vault.address, vault.rootToken)('POST', `kv/data/${app.id}`, data);
    const spec = {
      secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
      dataFrom: [{ extract: { key: app.id } }],
    };
    const metadata = { namespace, name };
    await applyManifests(adminApi, [
      { apiVersion: 'external-secrets.io/v1', kind: 'ExternalSecret', metadata, spec },
    ]);
    const secret = `/api/v1/namespaces/${namespace}/secrets/${name}`;
    await until(() => adminApi.need('GET', secret), { what: `the Secret ${app.id}` });
  }
  await applyManifests(adminApi, [
    ...servicesOf(namespace, name, app),
    await workloadOf(namespace, name, app),
  ]);
  await podAddress(cluster, app);
}

/** Waits for a ready pod. */
export function podAddress(cluster: PodCluster, { id }: ChartLike): Promise<string> {
  const [namespace = '', name] = id.split('/');
  const find = async (): Promise<string | undefined> => {
    const pods = await listPods(cluster, namespace, name);
    return pods.find(isReady)?.status.podIP ?? Promise.reject(new Error(JSON.stringify(pods[0]?.status)));
  };
  return until(find, { what: `${id} to be ready`, deadlineMs: 90_000, pollMs: 500 });
}

/** The programs and their libraries are mounted from the node, because some of them are hundreds of files. */
async function fillImage(root: string, { programs = {}, files = {} }: ChartLike): Promise<void> {
  await addBusybox(root);
  await mkdir(join(root, 'etc'));
  const links = { '/lib': '/usr/lib', '/lib64': '/usr/lib64', ...programs };
  for (const [path, target] of Object.entries(links)) await symlink(target, join(root, path));
  for (const [path, text] of Object.entries({ '/etc/passwd': 'app:x:1000:1000::/data:/bin/sh\n', ...files }))
    await writeFile(join(root, path), text);
}

function servicesOf(namespace: string, app: string, { services = {} }: ChartLike): readonly Manifest[] {
  return Object.entries(services).map(([name, { ports, isHeadless }]) => ({
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { namespace, name },
    spec: {
      selector: { app },
      ...(isHeadless && { clusterIP: 'None' }),
      ports: Object.entries(ports).map(([port, target]) => ({
        name: target,
        port: Number(port),
        targetPort: target,
      })),
    },
  }));
}

async function workloadOf(namespace: string, name: string, app: ChartLike): Promise<Manifest> {
  const data = await mkdtemp(join(tmpdir(), `${name}-`));
  await chmod(data, 0o777);
  const mounts = [
    { name: 'data', from: data, mountPath: '/data' },
    { name: 'usr', from: '/usr', mountPath: '/usr', readOnly: true },
    { name: 'servers', from: cacheRoot(), mountPath: cacheRoot(), readOnly: true },
  ];
  const container = (containerName: string, script: string, env: Values = {}): object => ({
    name: containerName,
    image: app.image,
    command: ['sh', '-ec', script],
    workingDir: '/data',
    env: Object.entries(env).map(([variable, value]) => {
      const key = /^\{(.*)\}$/.exec(value)?.[1];
      return { name: variable, ...(key ? { valueFrom: { secretKeyRef: { name, key } } } : { value }) };
    }),
    volumeMounts: mounts.map(({ from: _from, ...mount }) => mount),
  });
  const ports = Object.entries(app.ports ?? {}).map(([port, containerPort]) => ({
    name: port,
    containerPort,
  }));
  const readinessProbe = ports[0] && {
    tcpSocket: { port: ports[0].name },
    periodSeconds: 1,
    timeoutSeconds: 30,
  };
  const labels = { app: name };
  const spec = {
    terminationGracePeriodSeconds: 5,
    enableServiceLinks: false,
    automountServiceAccountToken: false,
    securityContext: { runAsUser: 1000 },
    volumes: mounts.map(({ name: volume, from }) => ({ name: volume, hostPath: { path: from } })),
    initContainers: app.init && [container(app.init.name, app.init.script, app.init.env)],
    containers: [{ ...container(name, app.script, app.env), ports, readinessProbe }],
  };
  return {
    apiVersion: 'apps/v1',
    kind: app.kind,
    metadata: { namespace, name },
    spec: {
      ...(app.kind === 'Deployment' && { strategy: { type: 'Recreate' } }),
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec },
    },
  };
}
