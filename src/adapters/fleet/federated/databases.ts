/** Presents the database operators of several clusters through one port. */

import { withoutCluster } from '../../../core/names/cluster-prefix.ts';
import type { Databases, PasswordsSetAtStart, ValueChange } from '../../../core/ports/databases.ts';
import { type Member, unqualify } from '../member.ts';
import type { Members } from '../members.ts';
import { qualifyHolder } from './workloads.ts';

export function federateDatabases(members: Members): Databases {
  /**
   * Calls `ask` for each cluster, with only that cluster's ExternalSecrets. A cluster that is known to be unreachable
   * is skipped, so callers must check `Cluster.health` before they rely on an empty result.
   */
  function askOwners<T>(
    change: ValueChange,
    ask: (member: Member, own: ValueChange) => Promise<T>,
  ): Promise<T[]> {
    const byOwner = Map.groupBy(change.readers, ({ namespace }) => members.of(namespace));
    const reachable = [...byOwner].filter(([member]) => member.isFocus || member.problems().length === 0);
    return Promise.all(
      reachable.map(([member, readers]) => ask(member, { ...change, readers: readers.map(unqualify) })),
    );
  }

  return {
    async databasesIn(namespace, call) {
      const member = members.of(namespace);
      const found = await member.request(({ databases }) =>
        databases.databasesIn(withoutCluster(namespace), call),
      );
      return found.map(member.qualify);
    },
    async databaseUsers(change, call) {
      const found = await askOwners(change, async (member, own) => {
        const { users, unchecked } = await member.request(({ databases }) =>
          databases.databaseUsers(own, call),
        );
        return {
          users: users.map((user) => ({ ...member.qualify(user), reader: member.qualify(user.reader) })),
          unchecked: unchecked.map((holder) => qualifyHolder(member, holder)),
        };
      });
      return {
        users: found.flatMap(({ users }) => users),
        unchecked: found.flatMap(({ unchecked }) => unchecked),
      };
    },
    async passwordsSetAtStart(change, call) {
      const found = await askOwners(change, (member, own) =>
        member.request(({ databases }) => databases.passwordsSetAtStart(own, call)),
      );
      const union = (group: keyof PasswordsSetAtStart) => [
        ...new Set(found.flatMap((each) => each[group] ?? [])),
      ];
      return {
        setByApps: union('setByApps'),
        readByServers: union('readByServers'),
        needManualRestart: union('needManualRestart'),
        superuser: union('superuser'),
        ...(union('unwatched').length > 0 && { unwatched: union('unwatched') }),
        ...(union('mayBeUnwatched').length > 0 && { mayBeUnwatched: union('mayBeUnwatched') }),
        ...(union('inLikelyChart').length > 0 && { inLikelyChart: union('inLikelyChart') }),
        ...(union('adoptable').length > 0 && { adoptable: union('adoptable') }),
        ...(union('ofMariadbOperator').length > 0 && { ofMariadbOperator: union('ofMariadbOperator') }),
        readOnce: union('readOnce'),
        mayBeReadOnce: union('mayBeReadOnce'),
      };
    },
    seenSecret: async (user, call) =>
      members.of(user.namespace).request(({ databases }) => databases.seenSecret(unqualify(user), call)),
    awaitPassword: async (user, before, call) =>
      members
        .of(user.namespace)
        .request(({ databases }) => databases.awaitPassword(unqualify(user), before, call)),
  };
}
