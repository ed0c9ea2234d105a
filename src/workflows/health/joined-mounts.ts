/** Combines the mounts of one Vault for the resync after an unseal. */

import { formatObjectName, type ObjectName } from '../../core/names/names.ts';
import type { SecretSync, StoreName } from '../../core/ports/secret-sync.ts';
import { uniqueBy } from '../../core/unique-by.ts';

/**
 * Combines the External Secrets ports of a Vault's mounts into one port. `ports` has one entry for each mount, and
 * must not be empty.
 */
export function resyncPortOf(ports: readonly ResyncPort[]): ResyncPort {
  const [first, second] = ports;
  if (first === undefined) throw new Error('a Vault needs a mount');
  if (second === undefined) return first;
  const portOf = (name: ObjectName): ResyncPort =>
    ports.find((port) => port.externalSecret(name) !== undefined) ?? first;
  // Remove duplicates, because an ExternalSecret or a store can belong to several mounts.
  const fromAll = <T>(list: (port: ResyncPort) => readonly T[], keyOf: (each: T) => string): readonly T[] =>
    uniqueBy(ports.flatMap(list), keyOf);
  return {
    externalSecrets: () => fromAll((port) => port.externalSecrets(), formatObjectName),
    stores: (scope) => fromAll((port) => port.stores(scope), storeKey),
    failures: async (call) =>
      uniqueBy((await Promise.all(ports.map((port) => port.failures(call)))).flat(), formatObjectName),
    externalSecret: (name) => portOf(name).externalSecret(name),
    forceSync: (target, mark, call) => portOf(target).forceSync(target, mark, call),
    awaitSync: (ticket, call) => portOf(ticket.name).awaitSync(ticket, call),
    revalidateStore(store, mark, call) {
      const owner = ports.find((port) =>
        port.stores('any-mount').some((each) => storeKey(each) === storeKey(store)),
      );
      return (owner ?? first).revalidateStore(store, mark, call);
    },
  };
}

function storeKey({ kind, cluster, namespace, name }: StoreName): string {
  return JSON.stringify([kind, cluster, namespace, name]);
}

export type ResyncPort = Pick<
  SecretSync,
  'externalSecrets' | 'externalSecret' | 'stores' | 'failures' | 'revalidateStore' | 'forceSync' | 'awaitSync'
>;
