import { fetch } from 'undici';
import type { Manifest } from '../../../../playground/kubernetes/api/kube-object.ts';
import type { Timing } from '../../../../playground/kubernetes/controller.ts';
import {
  type KubernetesOptions,
  type KubernetesStandIn,
  startKubernetes,
} from '../../../../playground/kubernetes/stand-in.ts';
import { timeoutSignal } from '../../../support/fast-clock.ts';
import { SyncedVault } from '../../../support/synced-vault.ts';

/** Short enough to wait for, but long enough to observe intermediate states. */
export const quick: Partial<Timing> = {
  reconcileMs: 10,
  spreadMs: 0,
  backoffMs: 20,
  rolloutMs: 40,
  reloaderMs: 10,
  progressDeadlineMs: 60,
};

export interface World {
  readonly kubernetes: KubernetesStandIn;
  readonly vault: SyncedVault;
}

/** Starts a mock cluster, backed by a Vault with one secret, `media/jellyfin`. */
export async function startWorld(
  objects: readonly Manifest[] = [],
  options: Partial<KubernetesOptions> = {},
): Promise<World> {
  const vault = new SyncedVault();
  vault.write('media/jellyfin', { 'api-key': 'first', other: 'sibling' });
  const kubernetes = await startKubernetes({
    vault,
    seed: { objects: [clusterSecretStore, ...objects] },
    timing: quick,
    ...options,
  });
  return { kubernetes, vault };
}

export const clusterSecretStore: Manifest = {
  apiVersion: 'external-secrets.io/v1',
  kind: 'ClusterSecretStore',
  metadata: { name: 'vault' },
  spec: { provider: { vault: { server: 'http://vault.security.svc:8200', path: 'kv', version: 'v2' } } },
};

/** An ExternalSecret that reads api-key from media/jellyfin, unless `spec` overrides that. */
export function externalSecret(name: string, spec: object = {}, metadata: object = {}): Manifest {
  return {
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { name, namespace: 'media', ...metadata },
    spec: {
      secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
      data: [{ secretKey: 'api-key', remoteRef: { key: 'kv/data/media/jellyfin', property: 'api-key' } }],
      ...spec,
    },
  };
}

export interface Answer {
  readonly status: number;
  // Each test asserts the shape that it expects.
  // biome-ignore lint/suspicious/noExplicitAny: a body of any shape
  readonly body: any;
}

/** A bare HTTP call, as the bot unless another token is given. */
export async function call(
  kubernetes: KubernetesStandIn,
  method: string,
  path: string,
  body?: unknown,
  headers: Readonly<Record<string, string>> = {},
): Promise<Answer> {
  const answer = await fetch(`${kubernetes.url}${path}`, {
    method,
    headers: {
      authorization: `Bearer ${kubernetes.botToken}`,
      'content-type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json',
      ...headers,
    },
    ...(body === undefined ? {} : { body: typeof body === 'string' ? body : JSON.stringify(body) }),
  });
  const text = await answer.text();
  return {
    status: answer.status,
    body: text.startsWith('{') && !text.includes('\n{') ? JSON.parse(text) : text,
  };
}

/** The same call as an administrator. */
export function callAsAdmin(
  kubernetes: KubernetesStandIn,
  method: string,
  path: string,
  body?: unknown,
  headers: Readonly<Record<string, string>> = {},
): Promise<Answer> {
  return call(kubernetes, method, path, body, {
    authorization: `Bearer ${kubernetes.adminToken}`,
    ...headers,
  });
}

/** Waits until a condition holds, and returns its result. Throws after five seconds. */
export async function until<T>(what: () => T | undefined | false): Promise<T> {
  const deadline = timeoutSignal(5_000);
  for (;;) {
    const found = what();
    if (found !== undefined && found !== false) return found;
    if (deadline.aborted) throw new Error(`it never came: ${what.toString()}`);
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
}

export const externalSecrets = '/apis/external-secrets.io/v1/namespaces/media/externalsecrets';
export const leases = '/apis/coordination.k8s.io/v1/namespaces/chatelaine/leases';
