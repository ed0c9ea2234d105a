/** Lists every database user in the cluster whose password an operator sets. */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import { type DatabaseUserName, databaseKinds } from '../../core/ports/databases.ts';
import type { KubernetesApi } from '../clients/kubernetes/api.ts';
import { listObjects, operators, readUsers } from './objects.ts';

/**
 * A user whose password an operator sets from a Secret, or whom CloudNativePG created as the owner of a Cluster's
 * initial database.
 */
export interface OperatedUser extends DatabaseUserName {
  /** For example `CloudNativePG`. */
  readonly operator: string;
  readonly isOwner: boolean;
}

const Owner = z.object({
  spec: z.object({ bootstrap: z.object({ initdb: z.object({ owner: z.string() }) }) }),
});

/**
 * Lists the operator-managed users in all namespaces, for the database types whose passwords Vault could also set.
 * Empty if there are none, or if the bot lacks permission to read them.
 */
export async function listOperatedUsers(api: KubernetesApi, call: Call): Promise<readonly OperatedUser[]> {
  const kinds = databaseKinds.filter((kind) => operators[kind].server !== 'RabbitMQ');
  const found = await Promise.all(
    kinds.map(async (kind) =>
      (await listObjects(api, { kind }, call))?.objects.flatMap(({ name, object }) => {
        const owner =
          kind === 'Cluster' ? Owner.safeParse(object).data?.spec.bootstrap.initdb.owner : undefined;
        const same = { ...name, kind, operator: operators[kind].operator };
        const declared = readUsers(kind, object).users.map(({ user }) => ({ ...same, user, isOwner: false }));
        return owner === undefined ? declared : [...declared, { ...same, user: owner, isOwner: true }];
      }),
    ),
  );
  return found.flatMap((users) => users ?? []);
}
