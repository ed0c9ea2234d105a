/** Applies an app as its owner would: with a hand-written ExternalSecret, and before Vault has its values. */

import { applyManifests } from '../servers/manifests.ts';
import { until } from '../servers/until.ts';
import { vaultCall } from '../support.ts';
import { workloadManifest } from './app-manifests.ts';
import { alertSeat, openChat, type Shown } from './chat.ts';
import type { Installation } from './install-bot.ts';
import { isReady, listPods, type Pod } from './pod.ts';

export interface NewAppOptions {
  readonly name?: string;
  /** The app serves the values of these keys, one on each line. */
  readonly keys: readonly string[];
  /** With `extract`, only the workload names the keys. Default: `data`. */
  readonly reads?: 'data' | 'extract';
  readonly replicas?: number;
  /** Commands that run before the app serves. */
  readonly prelude?: string;
  /** The values of a hand-made Secret, with which the app runs before it gets its ExternalSecret. */
  readonly running?: Readonly<Record<string, string>>;
}

export interface NewApp {
  /** `namespace/name`, which is also its Vault path. */
  readonly id: string;
  /** The newest version in Vault. Undefined if the path doesn't exist. */
  stored(): Promise<{ readonly version: number; readonly values: Record<string, string> } | undefined>;
  pods(): Promise<readonly Pod[]>;
  /** Waits for a message in the alerts channel that names the app, and has these words. */
  message(words: string): Promise<Shown>;
  provide(offer: Shown): Promise<void>;
  /** Waits until that message is neither an offer nor in progress. */
  result(offer: Shown): Promise<Shown>;
}

/** With a shared name, the bot would suggest another scenario's values as soon as that scenario has ended. */
export function appNameIn(namespace: string): string {
  return `notebook${namespace.slice(-6)}`;
}

export async function applyNewApp(
  { cluster, slack }: Installation,
  namespace: string,
  { name = appNameIn(namespace), keys, reads = 'data', replicas = 1, prelude = '', running }: NewAppOptions,
): Promise<NewApp> {
  const id = `${namespace}/${name}`;
  const env = keys.map((key) => ({ name: key, valueFrom: { secretKeyRef: { name, key } } }));
  const source = {
    data: { data: keys.map((key) => ({ secretKey: key, remoteRef: { key: id, property: key } })) },
    extract: { dataFrom: [{ extract: { key: id } }] },
  }[reads];
  const workload = workloadManifest(namespace, {
    name,
    script: `${prelude}TOKEN=$(printf '%s\\n' ${keys.map((key) => `"$${key}"`).join(' ')}); serve; idle`,
    probe: true,
    spec: { replicas },
    ...(reads === 'extract' && { container: { envFrom: [], env } }),
  });
  if (running !== undefined) {
    const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { namespace, name }, stringData: running };
    await applyManifests(cluster.adminApi, [secret, workload]);
    await until(async () => (await listPods(cluster, namespace, name)).some(isReady), {
      what: `${id} to run`,
      deadlineMs: 180_000,
    });
  }
  await applyManifests(cluster.adminApi, [
    ...(running === undefined ? [workload] : []),
    {
      apiVersion: 'external-secrets.io/v1',
      kind: 'ExternalSecret',
      metadata: { namespace, name },
      spec: { secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' }, ...source },
    },
  ]);
  const vault = vaultCall(cluster.vault.address, cluster.vault.rootToken);
  const alerts = openChat(slack, alertSeat);
  return {
    id,
    async stored() {
      const { status, body } = await vault('GET', `kv/data/${id}`);
      return status === 404 ? undefined : { version: body.data.metadata.version, values: body.data.data };
    },
    pods: () => listPods(cluster, namespace, name),
    message: (words) =>
      alerts.message(`“${words}” about ${id}`, ({ text }) => text.includes(id) && text.includes(words)),
    provide: (offer) => alerts.press(offer, 'Provide the values'),
    result: (offer) =>
      alerts.message(
        `a result for ${id}`,
        ({ entry, state }) => entry.ts === offer.entry.ts && state !== offer.state && state !== 'working',
      ),
  };
}
