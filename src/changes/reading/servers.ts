/** Finds the servers that take a changed value as their own password at every start. */

import type { KeyName, VaultPath } from '../../core/names/names.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import { runsPods } from '../../core/ports/workloads.ts';
import { findProductByLoginType } from '../../core/products/products.ts';
import type { Consumer } from '../../engine/permissions/visible-secrets.ts';
import { issuerEntriesAt, managedKeysAt } from '../../keys/selection/issuer-entries.ts';
import { addressOf, loginChecksAt } from '../../keys/selection/login-checks.ts';
import type { PlanContext } from '../delivery/plan/context.ts';
import { formatWorkload } from '../delivery/state.ts';

export type ReadingContext = Pick<
  PlanContext,
  'workloads' | 'databases' | 'worker' | 'vault' | 'view' | 'call'
>;

export interface ChangedValues {
  readonly path: VaultPath;
  /** Undefined if any key may have changed. */
  readonly keys: readonly KeyName[] | undefined;
  /** The keys that change in an ExternalSecret's Secret. By default, any may. */
  readonly secretKeysOf?: (reader: SyncedSecret) => readonly string[] | undefined;
}

/** Returns the results of `formatWorkload`. */
export async function findServers(
  context: ReadingContext,
  change: ChangedValues,
  consumers: readonly Consumer[],
): Promise<ReadonlySet<string>> {
  const running = consumers.filter(({ workload }) => runsPods(workload.kind) && !workload.isUnaffected);
  const isAlone = new Set(running.map(({ workload }) => formatWorkload(workload))).size === 1;
  const candidates = running.filter(
    // An operator may give its server a new password without a restart. A lone workload has no clients to go before.
    ({ workload }) => workload.controller === undefined && (!isAlone || workload.uses.includes('volume')),
  );
  const answers = await Promise.all(
    candidates.map(
      async (each) =>
        each.workload.isServerFor?.(change.secretKeysOf?.(each.reader)) === true ||
        isCheckedServer(context, change, each),
    ),
  );
  const servers = candidates.filter((_, index) => answers[index]);
  if (servers.length === 0 || (await isSetElsewhere(context, change, consumers))) return new Set();
  return new Set(servers.map(({ workload }) => formatWorkload(workload)));
}

async function isCheckedServer(
  context: ReadingContext,
  { path, keys }: ChangedValues,
  { workload }: Consumer,
): Promise<boolean> {
  const addresses = loginChecksAt(context, path, keys)
    .filter(({ type, isExternal }) => findProductByLoginType(type)?.mountedValue === 'once' && !isExternal)
    .filter(({ key }) => issuerEntriesAt(context, path, [key]).length === 0)
    .flatMap((each) => addressOf(each) ?? []);
  const answers = addresses.map((each) => context.workloads.isServerAt(each, workload, context.call));
  return (await Promise.all(answers)).includes(true);
}

/** Whether an issuer or a database operator sets every one of the keys. */
async function isSetElsewhere(
  context: ReadingContext,
  { path, keys }: ChangedValues,
  consumers: readonly Consumer[],
): Promise<boolean> {
  if (keys === undefined) return false;
  const readers = [...new Set(consumers.map(({ reader }) => reader))];
  const { users } = await context.databases.databaseUsers({ readers, path, keys }, context.call);
  const set = [...managedKeysAt(context, path), ...users.flatMap(({ password }) => password)];
  return keys.every((key) => set.includes(key));
}
