/** Warns of what a removal means for the workloads and databases that use the Secret. */

import { attempt } from '../../../core/async/interruption.ts';
import { storedCommand } from '../../../core/cards/message.ts';
import { shell } from '../../../core/cards/shell-command.ts';
import { formatObjectName, type KeyName, type VaultPath } from '../../../core/names/names.ts';
import type { DatabaseUserName } from '../../../core/ports/databases.ts';
import type { Workload } from '../../../core/ports/workloads.ts';
import { listInProse, nameKeys } from '../../../core/text.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import type { RequestContext } from '../../../engine/operation.ts';
import { pathsOf } from '../../../engine/permissions/visible-secrets.ts';
import type { ManifestChange } from '../../../repository/manifests.ts';
import type { Note } from '../../../repository/notes.ts';

export interface Removed {
  readonly object: ManifestChange['object'];
  /** If empty, the whole secret is removed. */
  readonly keys: readonly KeyName[];
  /** The path that has those keys. */
  readonly path: VaultPath | undefined;
}

export interface RemovalUsers {
  /** The workloads and databases, each with its kind. */
  readonly names: readonly string[];
  readonly notes: readonly Note[];
}

export async function findRemovalUsers(context: RequestContext, removed: Removed): Promise<RemovalUsers> {
  const { cluster, workloads, call } = context;
  const { target, secret, kind } = removed.object;
  const kept = kind === 'Certificate' ? [keptKeyNote(removed)] : [];
  if (!cluster.health().ready) return { names: [], notes: kept };
  const apps = workloads.workloadsUsing(target.namespace, secret).map(nameOf);
  const logins = await attempt(call, () => findLogins(context, removed)).recover(() => undefined);
  return {
    names: [...apps, ...new Set(logins?.users.map(nameOf))],
    notes: [
      ...kept,
      ...(apps.length === 0 ? [] : [workloadNote(apps.join(', '), removed)]),
      ...(logins?.users.length ? [databaseNote(logins.users, removed)] : []),
      ...(logins?.isComplete
        ? []
        : [
            {
              beforeMerge:
                'Check that no database takes a login from this secret. Chatelaine couldn’t check them all.',
            },
          ]),
    ],
  };
}

function nameOf(user: Workload | DatabaseUserName): string {
  return `${user.kind} ${formatObjectName(user)}`;
}

async function findLogins(
  { databases, secretSync, call }: RequestContext,
  { object, keys, path }: Removed,
): Promise<{ readonly users: readonly DatabaseUserName[]; readonly isComplete: boolean }> {
  if (object.kind === 'Certificate') return { users: [], isComplete: true };
  const reader = object.kind === 'ExternalSecret' ? secretSync.externalSecret(object.target) : undefined;
  if (reader === undefined) {
    const all = await databases.databasesIn(object.target.namespace, call);
    const users = all.flatMap((database) =>
      database.users.flatMap(({ user, secret }) => (secret === object.secret ? { ...database, user } : [])),
    );
    return { users, isComplete: true };
  }
  const isWhole = keys.length === 0;
  const searches = await Promise.all(
    (isWhole || path === undefined ? pathsOf(reader) : [path]).map((each) =>
      databases.databaseUsers({ readers: [reader], path: each, ...(!isWhole && { keys }) }, call),
    ),
  );
  const users = searches
    .flatMap((each) => each.users)
    .filter(
      ({ password, username }) => isWhole || [...password, ...username].some((key) => keys.includes(key)),
    );
  return {
    users: uniqueBy(users, (each) => `${nameOf(each)} ${each.user}`),
    isComplete: searches.every(({ unchecked }) => unchecked.length === 0),
  };
}

function workloadNote(names: string, { object: { kind, secret }, keys }: Removed): Note {
  if (kind === 'Certificate') return `The certificate of ${names} will no longer be renewed.`;
  return keys.length === 0
    ? `${names} may stop working without the Secret ${secret}.`
    : {
        beforeMerge: `Check that ${names} can do without ${nameKeys(keys)}. The Secret ${secret} keeps its other keys.`,
      };
}

function databaseNote(users: readonly DatabaseUserName[], { object, keys }: Removed): Note {
  const logins = listInProse(users.map((each) => `user ${each.user} in ${nameOf(each)}`));
  const source = keys.length === 0 ? `the Secret ${object.secret}` : nameKeys(keys);
  return {
    beforeMerge: `The login of ${logins} comes from ${source}. Change that database’s manifest first, or its operator will fail to update the user.`,
  };
}

/** cert-manager 1.x only deletes a Certificate's Secret with `--enable-certificate-owner-ref`, which is off by default. */
function keptKeyNote({ object: { target, secret } }: Removed): Note {
  const command = shell`kubectl delete secret ${secret} -n ${target.namespace}`;
  return `By default, cert-manager keeps the Secret ${secret}, so the private key stays in the cluster. To delete it once the Certificate is gone, run ${storedCommand(command)}`;
}
