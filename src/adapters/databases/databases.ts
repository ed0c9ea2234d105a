/** Implements the Databases port. */

import { type Databases, databaseKinds } from '../../core/ports/databases.ts';
import { awaitPassword, readProgress } from './await-password.ts';
import { type DatabasesContext, isPostgresKind, operators } from './objects.ts';
import { findStartupPasswords } from './startup-passwords.ts';
import { findUsers, listDeclaringObjects } from './users.ts';

export function createDatabases(context: DatabasesContext): Databases {
  return {
    async databasesIn(namespace, call) {
      const kinds = databaseKinds.filter(isPostgresKind);
      const { objects } = await listDeclaringObjects(context, { kinds, namespace }, call);
      return objects.map(({ bootstrapSecrets: _secrets, superuserSecret: _superuser, ...each }) => {
        const { operator, server, label } = operators[each.kind];
        return { ...each, operator, server, label };
      });
    },
    databaseUsers: (change, call) => findUsers(context, change, call),
    passwordsSetAtStart: (change, call) => findStartupPasswords(context, change, call),
    async seenSecret(user, call) {
      const progress = await readProgress(context, user, call);
      // An operator reports two versions of the Secret: the one it has seen, and the one whose password it has set.
      // Record both, because either may lag behind the other. Threat: the lagging version catches up while the Secret
      // still has the old password, and that change is mistaken for the new password being set.
      const versions = new Set([progress?.seen, progress?.set].filter((each) => each !== undefined));
      return versions.size === 0 ? undefined : [...versions].join('+');
    },
    awaitPassword: (user, before, call) =>
      awaitPassword(context, user, { before: before?.split('+') ?? [], call }),
  };
}
