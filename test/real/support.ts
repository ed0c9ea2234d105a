import { randomUUID } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fetch } from 'undici';
import type { Answer, Api } from './servers/api.ts';
import { bot, type RealCluster } from './servers/cluster.ts';
import { until } from './servers/until.ts';
import { useClusterWith } from './use-cluster-with.ts';

/** A cluster for the tests of one file. Call `cluster()` inside a test or a hook. */
export function useCluster(prepare?: (cluster: RealCluster) => Promise<void>): () => RealCluster {
  return useClusterWith({}, prepare);
}

/** Raw HTTP calls to Vault with one token. */
export type VaultCall = (
  method: string,
  path: string,
  body?: unknown,
  headers?: Record<string, string>,
) => Promise<Answer>;

/** Calls Vault, with or without a token. PATCH uses the merge patch type that KV v2 requires. */
export function vaultCall(address: string, token?: string): VaultCall {
  return async (method, path, body, headers) => {
    const answer = await fetch(`${address}/v1/${path}`, {
      method,
      headers: {
        ...(token === undefined ? {} : { 'x-vault-token': token }),
        'content-type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json',
        ...headers,
      },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    });
    const text = await answer.text();
    return { status: answer.status, body: text === '' ? undefined : JSON.parse(text) };
  };
}

/** Calls Vault as the bot, after logging in with its ServiceAccount token. */
export async function vaultAsBot({ vault, tokenOf }: RealCluster): Promise<VaultCall> {
  const jwt = await tokenOf(bot, 'vault');
  const answer = await vaultCall(vault.address)('POST', 'auth/kubernetes/login', { role: 'chatelaine', jwt });
  if (answer.status !== 200)
    throw new Error(`logging in as the bot: ${answer.status} ${JSON.stringify(answer.body)}`);
  return vaultCall(vault.address, answer.body.auth.client_token);
}

/** Returns a Secret's data as an app sees it, or nothing if the Secret doesn't exist yet. */
export async function readSecretAsAdmin(
  { adminApi }: RealCluster,
  namespace: string,
  name: string,
): Promise<Readonly<Record<string, string>>> {
  const { body } = await adminApi.call('GET', `/api/v1/namespaces/${namespace}/secrets/${name}`);
  const encoded = Object.entries<string>(body?.data ?? {});
  return Object.fromEntries(encoded.map(([key, value]) => [key, Buffer.from(value, 'base64').toString()]));
}

/** Forces a sync of an ExternalSecret, and waits for it. */
export async function forceSync(api: Api, externalSecret: string): Promise<void> {
  const mark = { metadata: { annotations: { 'force-sync': randomUUID() } } };
  const { body } = await api.patch('merge', externalSecret, mark);
  const before: string | undefined = body.status?.syncedResourceVersion;
  const isSynced = async (): Promise<boolean> => {
    const { status } = await api.need('GET', externalSecret);
    // Don't compare with the version that our patch would produce, because External Secrets also changes a
    // new object.
    return status?.syncedResourceVersion !== undefined && status.syncedResourceVersion !== before;
  };
  await until(isSynced, { what: `${externalSecret} to be synced` });
}

/**
 * Waits until the admission policy is enforced. The API server loads it with a delay, and tests of refusals
 * are meaningless before that.
 */
export async function policyInForce(asBot: Api): Promise<void> {
  const path = '/apis/apps/v1/namespaces/chatelaine/deployments/chatelaine?dryRun=All';
  const isRefused = async (): Promise<boolean> =>
    (await asBot.patch('merge', path, { spec: { revisionHistoryLimit: 3 } })).status === 422;
  await until(isRefused, { what: 'the admission policy to be in force' });
}

/** The files that the bot reads in a pod: its two tokens and the API server's CA certificate. */
export interface BotFiles {
  readonly vaultToken: string;
  readonly kubernetesToken: string;
  readonly ca: string;
}

/** Writes the files that would be mounted in a bot pod. They are removed with the cluster's directory. */
export async function writeBotFiles({ folder, ca, tokenOf }: RealCluster): Promise<BotFiles> {
  const files = {
    vaultToken: join(folder, 'vault-token'),
    kubernetesToken: join(folder, 'kubernetes-token'),
    ca: join(folder, 'ca.crt'),
  };
  await writeFile(files.vaultToken, await tokenOf(bot, 'vault'), { mode: 0o600 });
  await writeFile(files.kubernetesToken, await tokenOf(bot), { mode: 0o600 });
  await writeFile(files.ca, ca);
  return files;
}
