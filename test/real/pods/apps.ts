/** Runs test apps in a namespace of their own. */

import { randomBytes } from 'node:crypto';
import { applyManifests } from '../servers/manifests.ts';
import type { PodCluster } from '../servers/pods/pod-cluster.ts';
import { until } from '../servers/until.ts';
import { vaultCall } from '../support.ts';
import { type AppOptions, externalSecretManifest, initialPrefix, workloadManifest } from './app-manifests.ts';
import { isReady, listPods, type Pod, valueIn } from './pod.ts';

export interface App {
  /** `namespace/name`, as typed in a command. It is also the app's Vault path. */
  readonly id: string;
  readonly initialValue: string;
  /** Reads a version from Vault, by default the newest. Returns undefined if it is deleted or doesn't exist. */
  valueInVault(version?: number, key?: string): Promise<string | undefined>;
  pods(): Promise<readonly Pod[]>;
  /** Waits for a pod for which `holds` is true. */
  podThat(what: string, holds: (pod: Pod) => boolean | Promise<boolean>): Promise<Pod>;
  /** The value of each process that answers, including those in terminating pods. */
  runningValues(): Promise<readonly string[]>;
  /** Waits until the app has this many pods, and all are ready and answer. */
  untilServing(replicas?: number): Promise<void>;
}

/** The first version of an app's path. `TOKEN` is random by default. */
type Values = Readonly<Record<string, string>>;

export interface Apps {
  readonly namespace: string;
  /** Creates an app with its ExternalSecret, and waits until it serves. */
  start(options?: AppOptions & { readonly replicas?: number; readonly values?: Values }): Promise<App>;
  /** Only writes the app's initial value to Vault. */
  declare(name?: string, values?: Values): Promise<App>;
  /** Every value that any of the apps has had in Vault, except for deleted versions other than the first. */
  allValues(): Promise<readonly string[]>;
  /** Deletes the namespace, without waiting. */
  remove(): Promise<void>;
}

export function newNamespace(): string {
  return `apps-${randomBytes(3).toString('hex')}`;
}

export async function openApps(cluster: PodCluster, namespace = newNamespace()): Promise<Apps> {
  const { adminApi } = cluster;
  await adminApi.need('POST', '/api/v1/namespaces', { metadata: { name: namespace } });
  const declared: App[] = [];
  const declare: Apps['declare'] = async (name = 'web', values = {}) => {
    const app = await declareApp(cluster, namespace, name, values);
    declared.push(app);
    return app;
  };
  return {
    namespace,
    declare,
    async start({ name = 'web', replicas, values = {}, ...options } = {}) {
      const app = await declare(name, values);
      const otherKeys = Object.keys(values).filter((key) => key !== 'TOKEN');
      await applyManifests(adminApi, [externalSecretManifest(namespace, name, undefined, otherKeys)]);
      const secret = `/api/v1/namespaces/${namespace}/secrets/${name}`;
      await until(() => adminApi.need('GET', secret), { what: `the Secret ${app.id}` });
      const spec = { replicas, ...options.spec };
      await applyManifests(adminApi, [workloadManifest(namespace, { ...options, name, spec })]);
      await app.untilServing(replicas);
      return app;
    },
    async allValues() {
      const values = declared.flatMap((app) => [
        app.initialValue,
        ...[2, 3].map((version) => app.valueInVault(version)),
      ]);
      return (await Promise.all(values.map(async (value) => value))).filter((value) => value !== undefined);
    },
    remove: () => adminApi.need('DELETE', `/api/v1/namespaces/${namespace}`),
  };
}

async function declareApp(
  cluster: PodCluster,
  namespace: string,
  name: string,
  values: Values,
): Promise<App> {
  const id = `${namespace}/${name}`;
  const vault = vaultCall(cluster.vault.address, cluster.vault.rootToken);
  const initialValue = values['TOKEN'] ?? initialPrefix + randomBytes(12).toString('hex');
  const { status } = await vault('POST', `kv/data/${id}`, {
    options: { cas: 0 },
    data: { ...values, TOKEN: initialValue },
  });
  if (status !== 200) throw new Error(`writing ${id} to Vault: ${status}`);
  const pods = (): Promise<readonly Pod[]> => listPods(cluster, namespace, name);
  const runningValues = async (): Promise<readonly string[]> =>
    (await Promise.all((await pods()).map(valueIn))).filter((value) => value !== undefined);
  const waiting = (what: string) => ({ what: `${id}: ${what}`, deadlineMs: 90_000, pollMs: 500 });
  return {
    id,
    initialValue,
    pods,
    runningValues,
    valueInVault: async (version = 0, key = 'TOKEN') =>
      (await vault('GET', `kv/data/${id}?version=${version}`)).body?.data?.data?.[key],
    podThat(what, holds) {
      const find = async (): Promise<Pod | undefined> => {
        for (const pod of await pods()) if (await holds(pod)) return pod;
        return undefined;
      };
      return until(find, waiting(`a pod that ${what}`));
    },
    async untilServing(replicas = 1) {
      const isServing = async (): Promise<boolean> =>
        (await pods()).filter(isReady).length === replicas && (await runningValues()).length === replicas;
      await until(isServing, waiting('its pods to serve'));
    },
  };
}
