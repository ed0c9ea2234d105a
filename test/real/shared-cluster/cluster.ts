/** One cluster for the files that only add namespaces, stores, the bot's Leases and KV secrets. */

import { beforeAll } from 'vitest';
import { bot, type RealCluster, startCluster } from '../servers/cluster.ts';
import { until } from '../servers/until.ts';
import { type VaultCall, vaultCall } from '../support.ts';

const collections = [
  '/api/v1/namespaces',
  '/apis/external-secrets.io/v1/clustersecretstores',
  `/apis/coordination.k8s.io/v1/namespaces/${bot.namespace}/leases`,
];

let shared: { readonly cluster: RealCluster; readonly reset: () => Promise<void> } | undefined;

/** Like `useCluster`. Whatever the previous file added is removed first. */
export function useSharedCluster(prepare: (cluster: RealCluster) => Promise<void>): () => RealCluster {
  beforeAll(async () => {
    await shared?.reset();
    shared ??= await start();
    await prepare(shared.cluster);
  });
  return () => shared!.cluster;
}

export async function stopSharedCluster(): Promise<void> {
  await shared?.cluster.stop();
}

async function start() {
  const cluster = await startCluster();
  const asRoot = vaultCall(cluster.vault.address, cluster.vault.rootToken);
  const { data: settings } = (await asRoot('GET', 'kv/config')).body;
  const original = await listObjects(cluster);
  const added = async () => (await listObjects(cluster)).filter((path) => !original.includes(path));
  const reset = async () => {
    await Promise.all((await added()).map((path) => cluster.adminApi.call('DELETE', path)));
    const isEmpty = async () => (await added()).length === 0;
    await until(isEmpty, { what: 'the previous file’s objects to be deleted' });
    await deleteSecrets(asRoot, 'kv/metadata/');
    await asRoot('POST', 'kv/config', settings);
  };
  return { cluster, reset };
}

async function listObjects({ adminApi }: RealCluster): Promise<readonly string[]> {
  const list = async (path: string) =>
    (await adminApi.need('GET', path)).items.map(({ metadata }) => `${path}/${metadata.name}`);
  return (await Promise.all(collections.map(list))).flat();
}

async function deleteSecrets(asRoot: VaultCall, folder: string): Promise<void> {
  const names: readonly string[] = (await asRoot('GET', `${folder}?list=true`)).body.data?.keys ?? [];
  for (const name of names)
    await (name.endsWith('/') ? deleteSecrets(asRoot, folder + name) : asRoot('DELETE', folder + name));
}
