/** Finds the users whose passwords no issuer may change. */

import type { EntryProposal } from './finding.ts';
import { type FoundLogin, isDatabase } from './logins/login.ts';
import { adminsOf } from './logins/server.ts';
import type { Network, Server } from './network.ts';

type ReservedUsers = Pick<EntryProposal, 'privilegedUsers' | 'managedUsers'>;

const inCluster = new WeakMap<Network, ReservedUsers>();

/** A pooler, an alias or a URL that a person enters may lead to any database of the cluster. */
export function reservedUsersOf({ type, server, url }: FoundLogin, network: Network): ReservedUsers {
  if (!isDatabase(type)) return server === undefined ? {} : { privilegedUsers: new Set(adminsOf(server)) };
  const all = inCluster.get(network) ?? {
    privilegedUsers: new Set(network.servers.filter(({ kind }) => isDatabase(kind.type)).flatMap(adminsOf)),
    managedUsers: managedBy(network.operated),
  };
  inCluster.set(network, all);
  if (server === undefined || url?.value === undefined) return all;
  // mariadb-operator declares its users apart from the server.
  const managedUsers = type === 'mariadb' ? all.managedUsers : managedBy([server.app]);
  return { privilegedUsers: new Set(adminsOf(server)), managedUsers };
}

function managedBy(apps: readonly Server['app'][]): ReadonlyMap<string, string> {
  return new Map(
    apps.flatMap(({ operator }) => operator?.users.map((user) => [user, operator.name] as const) ?? []),
  );
}
