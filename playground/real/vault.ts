/** A minimal HTTP client for the playground's real Vault. */

import type { VaultServers } from './servers.ts';

/** Sends a request to the active node as the admin. Throws an error with the status if it isn't 2xx. */
export type CallVault = (method: string, path: string, body?: object) => Promise<unknown>;

/**
 * Returns a function that calls Vault with the root token. Each call goes to the active node's own address. With the
 * cluster's shared address, a reused connection could still lead to a node that has since been sealed.
 */
export function askVault(vault: VaultServers): CallVault {
  return async (method, path, body) => {
    const { address } = await vault.active();
    return callNode(address, {
      method,
      path,
      token: vault.rootToken,
      body,
    });
  };
}

/** Writes the data of an earlier version as a new version, like `kv rollback`. */
export async function rollBack(ask: CallVault, path: string, version: number): Promise<void> {
  const metadata = (await ask('GET', `kv/metadata/${path}`)) as { data: { current_version: number } };
  const old = (await ask('GET', `kv/data/${path}?version=${version}`)) as { data: { data: object } };
  await ask('POST', `kv/data/${path}`, {
    options: { cas: metadata.data.current_version },
    data: old.data.data,
  });
}

interface NodeRequest {
  readonly method: string;
  readonly path: string;
  readonly token: string;
  readonly body?: object;
}

/** Sends a request to one node. Errors only include the status, because the response body could repeat a sent value. */
export async function callNode(
  address: string,
  { method, path, token, body }: NodeRequest,
): Promise<unknown> {
  const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
  const answer = await fetch(`${address}/v1/${path}`, {
    method,
    headers: { 'x-vault-token': token, 'content-type': type },
    body: JSON.stringify(body),
  });
  const text = await answer.text();
  if (!answer.ok) throw new Error(`asking Vault to ${method} ${path}: it answered ${answer.status}`);
  return text === '' ? undefined : JSON.parse(text);
}

export type Health = 'active' | 'standby' | 'sealed' | 'down';

/** Returns a node's state from its health endpoint, which needs no token. */
export async function healthOf(address: string): Promise<Health> {
  const answer = await fetch(`${address}/v1/sys/health`).catch(() => undefined);
  await answer?.arrayBuffer().catch(() => undefined);
  if (answer === undefined) return 'down';
  if (answer.status === 200) return 'active';
  return answer.status === 429 ? 'standby' : 'sealed';
}
