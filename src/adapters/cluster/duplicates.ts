/** Finds two entries of `clusters` that lead to the same cluster, for example through different URLs. */

import { z } from 'zod';
import type { ClusterName } from '../../core/names/names.ts';
import type { ClusterUsability } from './usability.ts';

const Account = z.object({ metadata: z.object({ namespace: z.string(), uid: z.string().min(1).max(64) }) });

interface Entry {
  readonly name: ClusterName;
  readonly position: number;
  readonly usability: ClusterUsability;
}

/**
 * Disables a configured cluster that turns out to be the same as another one. The usual cluster ID is the UID of the
 * `kube-system` namespace, which the bot can't read. So this compares the UIDs of the ServiceAccounts in
 * `kube-system` and in the bot's namespace. A cluster's cache isn't ready until it has listed its ServiceAccounts, so
 * a duplicate is disabled before both entries can be used.
 */
export class DuplicateClusters {
  readonly #namespaces: readonly string[];
  readonly #byUid = new Map<string, Entry>();
  #count = 0;

  constructor(botNamespace: string) {
    this.#namespaces = ['kube-system', botNamespace];
  }

  /**
   * Registers a cluster, and returns a function that the caller must call with each of that cluster's
   * ServiceAccounts. If two entries are the same cluster, the one that was added later is disabled.
   */
  add(name: ClusterName, usability: ClusterUsability): (account: unknown) => void {
    const entry = { name, usability, position: this.#count++ };
    return (account) => {
      const metadata = Account.safeParse(account).data?.metadata;
      if (metadata !== undefined && this.#namespaces.includes(metadata.namespace))
        this.#record(entry, metadata.uid);
    };
  }

  #record(entry: Entry, uid: string): void {
    const other = this.#byUid.get(uid) ?? entry;
    const [kept, duplicate] = other.position <= entry.position ? [other, entry] : [entry, other];
    this.#byUid.set(uid, kept);
    if (kept === duplicate) return;
    duplicate.usability.disable({
      problem: `the configured API server is already used for cluster ${kept.name}, so ${duplicate.name} is ignored`,
      next: `Correct or remove the entry for ${duplicate.name} in \`clusters\`, then restart the bot.`,
    });
  }
}
