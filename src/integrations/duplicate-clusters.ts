/** Finds two entries of `clusters` that lead to the same cluster, for example through different URLs. */

import { z } from 'zod';
import type { ClusterName } from '../core/names.ts';
import type { ClusterUsability } from './cluster-usability.ts';

const Account = z.object({ metadata: z.object({ namespace: z.string(), uid: z.string().min(1).max(64) }) });

interface Entry {
  readonly name: ClusterName;
  readonly position: number;
  readonly usability: ClusterUsability;
}

/**
 * The usual cluster ID is the UID of the `kube-system` namespace, which the bot can't read. So this compares the UIDs
 * of ServiceAccounts there and in the bot's namespace. A cache isn't ready until it has listed them, so a duplicate is
 * disabled before both entries can be used.
 */
export class DuplicateClusters {
  readonly #namespaces: readonly string[];
  readonly #byUid = new Map<string, Entry>();
  #count = 0;

  constructor(botNamespace: string) {
    this.#namespaces = ['kube-system', botNamespace];
  }

  /** Returns the function that must see the cluster's ServiceAccounts. Of two equal entries, the first added is kept. */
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
      wrong: `${duplicate.name} and ${kept.name} are the same cluster, so ${duplicate.name} isn’t used`,
      next: `Correct or remove the entry for ${duplicate.name} in \`clusters\`, then restart the bot.`,
    });
  }
}
