/** Reads the objects in which database operators declare users. */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import type { Clock } from '../../core/clock.ts';
import { isKnownError } from '../../core/errors.ts';
import { Namespace, type ObjectName, type QualifiedNamespace, ResourceName } from '../../core/names/names.ts';
import type { DatabaseKind } from '../../core/ports/databases.ts';
import type { UnverifiableHolder } from '../../core/ports/other-holders.ts';
import type { KubernetesApi } from '../clients/kubernetes/api.ts';
import { listPages } from '../clients/kubernetes/list.ts';
import { unlistedKind } from '../other-holders/list-holders.ts';
import { WorkloadIndex } from '../workloads/workload-index.ts';
import { cloudNativePg, type DatabaseOperator, type DeclaredUser, mariadb, rabbitmq } from './operators.ts';

export interface DatabasesContext {
  readonly api: KubernetesApi;
  readonly workloads: Pick<WorkloadIndex, 'using' | 'summary'>;
  readonly clock: Clock;
  readonly pollMs: number;
}

export const operators: Readonly<Record<DatabaseKind, DatabaseOperator>> = {
  ...cloudNativePg,
  ...mariadb,
  ...rabbitmq,
};

export function isPostgresKind(kind: DatabaseKind): kind is keyof typeof cloudNativePg {
  return kind in cloudNativePg;
}

const Named = z.object({ metadata: z.object({ namespace: Namespace, name: ResourceName }) });

interface Listing {
  readonly objects: readonly { readonly name: ObjectName; readonly object: unknown }[];
  /** Set if the bot lacks permission to list the kind. */
  readonly denied?: UnverifiableHolder;
}

/** Lists the objects of a database kind. Returns undefined if the cluster doesn't have the kind. */
export async function listObjects(
  api: KubernetesApi,
  where: { readonly kind: DatabaseKind; readonly namespace?: QualifiedNamespace },
  call: Call,
): Promise<Listing | undefined> {
  const activity = `looking for databases${where.namespace === undefined ? '' : ` in ${where.namespace}`}`;
  const fetch = (query: Readonly<Record<string, string>>) => api.get(where, activity, call, query);
  const found: unknown[] = [];
  try {
    for await (const { items } of listPages({ verb: 'list', where, activity }, fetch))
      found.push(...(items ?? []));
  } catch (error) {
    if (!isKnownError(error, 'kubernetes-denied', 'kubernetes-missing')) throw error;
    const denied = await unlistedKind(api, where.kind, error, call);
    return denied && { objects: [], denied };
  }
  const objects = found.flatMap((object) => {
    const named = Named.safeParse(object).data;
    return named === undefined ? [] : [{ name: named.metadata, object }];
  });
  return { objects };
}

/**
 * Returns the users that an object declares. `isPartial` is set if the object can't be parsed, or if a user is left out
 * for an overlong name. Threat: such names would be stored in the bot's operation journals. A user with an invalid
 * Secret name is left out silently, because no such Secret can exist.
 */
export function readUsers(
  kind: DatabaseKind,
  object: unknown,
): { readonly users: readonly DeclaredUser[]; readonly isPartial: boolean } {
  try {
    const all = operators[kind].read(object).filter(({ secret }) => ResourceName.safeParse(secret).success);
    const users = all.filter(({ user }) => user.length <= maxUserLength);
    return { users, isPartial: users.length < all.length };
  } catch {
    return { users: [], isPartial: true };
  }
}

/** The longest accepted user name. It is generous: PostgreSQL's own limit is 63 bytes. */
const maxUserLength = 128;

const Bootstrap = z.object({
  spec: z.object({
    bootstrap: z.record(z.string(), z.object({ secret: z.object({ name: z.string() }).nullish() }).nullish()),
  }),
});

/** Returns the Secrets from which a CloudNativePG Cluster takes its owner's first password. */
export function readBootstrapSecrets(object: unknown): readonly string[] {
  const methods = Object.values(Bootstrap.safeParse(object).data?.spec.bootstrap ?? {});
  return methods.flatMap((method) => method?.secret?.name ?? []);
}

const Superuser = z.object({
  spec: z.object({ enableSuperuserAccess: z.literal(true), superuserSecret: z.object({ name: z.string() }) }),
});

export function readSuperuserSecret(object: unknown): string | undefined {
  return Superuser.safeParse(object).data?.spec.superuserSecret.name;
}
