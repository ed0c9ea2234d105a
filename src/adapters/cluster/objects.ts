/** Lists what the cluster contains, for doctor checks of other systems. */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import { attempt } from '../../core/async/interruption.ts';
import { timeoutSignal } from '../../core/async/timer.ts';
import { listAll } from '../clients/kubernetes/list.ts';
import type { Send } from '../clients/kubernetes/request.ts';
import type { SecretIndex } from '../external-secrets/secret-index.ts';
import { type VaultReads, vaultReadsOf } from '../external-secrets/vault-reads.ts';
import { ClusterCache } from './cache.ts';

/** The cluster's contents as far as the bot can see them. They may be incomplete. */
export interface ClusterObjects {
  /** Undefined if the namespaces can't be read. Throws only if the call was aborted. */
  namespaces(call: Call): Promise<readonly string[] | undefined>;
  /**
   * The paths in the mount and the static roles that ExternalSecrets read. Empty until the caches are filled. Throws
   * only if the call was aborted.
   */
  vaultReads(awaitingValues: ReadonlySet<string>, call: Call): Promise<VaultReads>;
  /** Waits until the caches are filled, but for a few seconds at most. Throws only if the call was aborted. */
  waitForCaches(call: Call): Promise<void>;
}

/**
 * How long to wait for the caches. The wait is limited because they may never fill, which may be the very problem
 * that the doctor is looking for.
 */
const cacheTimeoutMs = 5_000;

const Namespaced = z.object({ metadata: z.object({ namespace: z.string() }) });

/**
 * Creates the lookups. The bot has no permission to list namespaces, so it finds them by listing ServiceAccounts:
 * every namespace has one.
 */
export function createClusterObjects(send: Send, cache: ClusterCache, secrets: SecretIndex): ClusterObjects {
  const waitForCaches = async ({ signal }: Call): Promise<void> => {
    await cache.ready(AbortSignal.any([signal, timeoutSignal(cacheTimeoutMs)])).catch(() => undefined);
    signal.throwIfAborted();
  };
  return {
    waitForCaches,
    async namespaces(call) {
      const read = (object: unknown): string | undefined =>
        Namespaced.safeParse(object).data?.metadata.namespace;
      return attempt(call, async () => {
        // List before waiting for the caches, so that a failed request returns at once.
        const { items } = await listAll(send, 'ServiceAccount', read, call);
        await waitForCaches(call);
        const secretNamespaces = secrets.all().map(({ namespace }) => namespace);
        return [...new Set([...items, ...secretNamespaces])].toSorted();
      }).recover(() => undefined);
    },
    async vaultReads(awaitingValues, call) {
      await waitForCaches(call);
      return vaultReadsOf(cache.hasSecrets() ? secrets.all() : [], awaitingValues);
    },
  };
}
