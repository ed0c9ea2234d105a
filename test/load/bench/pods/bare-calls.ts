/** Changes an app's value with the fewest calls, as a script with admin access would. */

import { randomUUID } from 'node:crypto';
import type { App } from '../../../real/pods/apps.ts';
import type { Api } from '../../../real/servers/api.ts';
import type { PodCluster } from '../../../real/servers/pods/pod-cluster.ts';
import { vaultCall } from '../../../real/support.ts';
import { addressOf, hasHappened, syncedOf, type Watched } from '../plan.ts';

/** Reads the version, writes the value, forces a sync and restarts the Deployment. Returns the wait for its rollout. */
export async function deliverBare(
  { adminApi, vault }: PodCluster,
  { id }: App,
  value: string = randomUUID(),
  otherValues: Readonly<Record<string, string>> = {},
): Promise<() => Promise<void>> {
  const [namespace, name = ''] = id.split('/');
  const asRoot = vaultCall(vault.address, vault.rootToken);
  const mark = randomUUID();
  const change = (kind: string, patch: object): Promise<() => Promise<void>> =>
    startChange(adminApi, addressOf({ kind, metadata: { namespace, name } }), patch, mark);
  const cas = (await asRoot('GET', `kv/metadata/${id}`)).body.data.current_version;
  const { status } = await asRoot('PATCH', `kv/data/${id}`, {
    options: { cas },
    data: { ...otherValues, TOKEN: value },
  });
  if (status !== 200) throw new Error(`writing ${id}: ${status}`);
  const untilSynced = await change('ExternalSecret', { metadata: { annotations: { 'force-sync': mark } } });
  await untilSynced();
  return change('Deployment', { spec: { template: { metadata: { annotations: { restart: mark } } } } });
}

async function startChange(
  api: Api,
  path: string,
  patch: object,
  mark: string,
): Promise<() => Promise<void>> {
  const { status, body } = await api.patch('merge', path, patch);
  if (status !== 200) throw new Error(`patching ${path}: ${status}`);
  return () =>
    new Promise<void>((resolve) => {
      const stop = api.watch(path.slice(0, path.lastIndexOf('/')), (object: Watched) => {
        if (!hasHappened(object, mark, syncedOf(body))) return;
        void stop();
        resolve();
      });
    });
}
