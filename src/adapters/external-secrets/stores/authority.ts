/** Fetches the CA bundle with which a store verifies Vault's certificate. */

import { z } from 'zod';
import type { Call } from '../../../core/async/call.ts';
import { attempt } from '../../../core/async/interruption.ts';
import type { VaultStore } from '../../../core/ports/survey.ts';
import type { Send } from '../../clients/kubernetes/request.ts';
import { pathOf } from '../../clients/kubernetes/resources.ts';

const ConfigMap = z.object({ data: z.record(z.string(), z.string()) });

/** Returns undefined if the bundle can't be read. A Secret is never read, because it may also hold a private key. */
export async function readStoreAuthority(
  send: Send,
  store: VaultStore,
  call: Call,
): Promise<string | undefined> {
  const { bundle, configMap } = store.authority ?? {};
  if (bundle !== undefined) return Buffer.from(bundle, 'base64').toString();
  // A SecretStore can only refer to its own namespace.
  const namespace = store.namespace ?? configMap?.namespace;
  if (configMap === undefined || namespace === undefined) return undefined;
  const where = { kind: 'Namespace', name: namespace } as const;
  const path = `${pathOf(where)}/configmaps/${configMap.name}`;
  const activity = 'reading the CA certificate of Vault';
  const found = await attempt(call, () =>
    send({ method: 'GET', verb: 'get', where, path, activity }, call),
  ).recover(() => undefined);
  return valueOf(found, configMap.key);
}

function valueOf(configMap: unknown, key: string): string | undefined {
  return new Map(Object.entries(ConfigMap.safeParse(configMap).data?.data ?? {})).get(key);
}
