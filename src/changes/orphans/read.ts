/** Finds the workloads that still use a Secret whose ExternalSecret is gone. */

import type { Call } from '../../core/async/call.ts';
import { attempt } from '../../core/async/interruption.ts';
import { reuseRead } from '../../core/async/shared-reads.ts';
import { formatObjectName, type ObjectName } from '../../core/names/names.ts';
import type { ValueLocations } from '../../core/ports/other-holders.ts';
import type { SecretSync } from '../../core/ports/secret-sync.ts';
import { isDormant, type Workload, type Workloads } from '../../core/ports/workloads.ts';
import type { Reason } from '../../core/reasons/reason.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import { type OrphanedSecret, orphanedSecrets } from './record.ts';

export interface OrphanPorts {
  readonly secretSync: Pick<SecretSync, 'externalSecrets' | 'secretOwners'>;
  readonly workloads: Pick<Workloads, 'workloadsUsing'>;
}

export interface Orphan {
  readonly secret: OrphanedSecret;
  readonly workload: Workload;
  readonly reason: Extract<Reason, { code: 'secret-orphaned' }>;
}

export interface Orphans {
  readonly orphans: readonly Orphan[];
  /** Set if there may be others. */
  readonly problem?: string | undefined;
}

/** Covers every mount. A record only counts while the caches agree, so a restored ExternalSecret ends it at once. */
export async function readOrphans(
  ports: OrphanPorts & { readonly records: RecordStore; readonly noSigningKey?: unknown },
  call: Call,
): Promise<Orphans> {
  // Such a CLI can never read a record, and can't change anything.
  if (ports.noSigningKey !== undefined) return { orphans: [] };
  const { records } = ports;
  return attempt(call, async (): Promise<Orphans> => {
    const { readable, rejected } = await reuseRead(call, [records, orphanedSecrets.name], (own) =>
      records.of(orphanedSecrets).scan(own),
    );
    const orphans = readable.flatMap(({ record }) => orphansOf(ports, record));
    const [first] = rejected;
    return { orphans, problem: first && `the Lease ${first.lease.name} ${first.reason}` };
  }).recover(({ problem }) => ({ orphans: [], problem }));
}

export function orphansOf(ports: OrphanPorts, secret: OrphanedSecret): readonly Orphan[] {
  return usersOfOrphan(ports, secret)
    .filter((workload) => !isDormant(workload))
    .map((workload) => ({ secret, workload, reason: reasonFor(secret) }));
}

/** Empty if an ExternalSecret writes the Secret. */
export function usersOfOrphan(ports: OrphanPorts, secret: ObjectName): readonly Workload[] {
  const users = ports.workloads
    .workloadsUsing(secret.namespace, secret.name)
    .filter(({ uses }) => uses.length > 0);
  return users.length === 0 || isSynced(ports, secret) ? [] : users;
}

function isSynced({ secretSync }: OrphanPorts, { namespace, name }: ObjectName): boolean {
  return (
    secretSync.secretOwners(namespace).some(({ secret }) => secret === name) ||
    // An ExternalSecret that only merges into the Secret doesn't own it.
    secretSync.externalSecrets().some((each) => each.namespace === namespace && each.targetSecret === name)
  );
}

function reasonFor({ namespace, name, reader, isKept }: OrphanedSecret): Orphan['reason'] {
  const target = formatObjectName({ namespace, name: reader });
  return { code: 'secret-orphaned', secret: name, target, ...(isKept && { isKept }) };
}

/** Whether the Secret was synced from one of these places. `vault` is the identity of the paths' mount. */
export function wasSyncedFrom(
  secret: OrphanedSecret,
  vault: string,
  { paths = [], roles = [] }: ValueLocations,
): boolean {
  return (
    (secret.vault === vault && paths.some((path) => secret.paths.includes(path))) ||
    roles.some((role) => secret.roles.some(({ mount, name }) => mount === role.mount && name === role.name))
  );
}
