/** Finds the keys whose delivered values nothing was seen to use. */

import { attempt } from '../../core/async/interruption.ts';
import { mapConcurrently } from '../../core/async/map-concurrently.ts';
import { fallBackOn } from '../../core/errors.ts';
import type { KeyName, VaultPath } from '../../core/names/names.ts';
import type { KeyTree } from '../../core/ports/vault.ts';
import { runsPods, type Workload } from '../../core/ports/workloads.ts';
import { readKeyTree } from '../../keys/selection/nested.ts';
import { consumerState } from '../delivery/inventory.ts';
import type { PlanContext } from '../delivery/plan/context.ts';
import { findAnyDatabaseUsage } from '../delivery/plan/database-usage.ts';
import { allConsumers, predictRecipients } from '../delivery/plan/recipients.ts';
import { keepsPreviousValue } from '../delivery/plan/restart-decision.ts';
import { type ConsumerProgress, type DeliveryState, formatWorkload } from '../delivery/state.ts';
import { mayUseOtherStore } from '../overrides/other-stores.ts';

interface DeliveredKeys {
  readonly path: VaultPath;
  readonly keys: readonly KeyName[];
  /** Set if the delivery was planned for just these keys. */
  readonly isWholePlan?: boolean;
  /** The workloads that were up to date without a restart, and whose pods work. */
  readonly running?: readonly string[];
}

const maxConcurrentKeys = 8;

/**
 * A value is used once an operator has applied it, or a pod has run with it and so has every server that requires it.
 * A CronJob, a Flux object or a file that may have been reread shows nothing. No key counts as used if a lookup fails, or
 * if another store may override one.
 */
export async function findUnusedKeys(
  context: PlanContext,
  progress: Pick<DeliveryState, 'consumers' | 'databaseUsers' | 'others'>,
  delivered: DeliveredKeys,
): Promise<readonly KeyName[]> {
  const { path, keys } = delivered;
  if (progress.others?.some(mayUseOtherStore)) return keys;
  return attempt(context.call, async () => {
    const tree = await readSharedTree(context, progress.consumers, delivered);
    const hasPod = await mapConcurrently(keys, maxConcurrentKeys, (key) =>
      hasRunInPod(context, progress.consumers, delivered, { key, tree }),
    );
    const open = keys.filter((_key, index) => !hasPod[index]);
    if (open.length === 0 || !progress.databaseUsers.some(({ state }) => state === 'set')) return open;
    const change = { readers: context.secretSync.readersOf(path), path, keys: open };
    const { users } = await findAnyDatabaseUsage(context, change, context.call);
    return open.filter((key) => !users.some(({ password }) => password.includes(key)));
  }).recover(() => keys);
}

function hasAnyPod(consumers: readonly ConsumerProgress[], { running = [] }: DeliveredKeys): boolean {
  return running.length > 0 || consumers.some(hasStarted);
}

/** Each key is traced on its own. Without the tree, each trace asks Vault for the names of all keys. */
async function readSharedTree(
  { vault, call }: PlanContext,
  consumers: readonly ConsumerProgress[],
  delivered: DeliveredKeys,
): Promise<KeyTree | undefined> {
  if (delivered.keys.length < 2 || !hasAnyPod(consumers, delivered)) return undefined;
  return readKeyTree(vault, delivered.path, call).catch(
    fallBackOn(['vault-missing', 'vault-deleted', 'vault-denied'], undefined),
  );
}

async function hasRunInPod(
  context: PlanContext,
  consumers: readonly ConsumerProgress[],
  delivered: DeliveredKeys,
  { key, tree }: { readonly key: KeyName; readonly tree: KeyTree | undefined },
): Promise<boolean> {
  const { path, keys, isWholePlan, running = [] } = delivered;
  if (!hasAnyPod(consumers, delivered)) return false;
  // Reloader also restarts workloads that don't use the key, so its restarts have to be traced.
  if (isWholePlan && keys.length === 1 && consumers.every(({ outdated }) => outdated !== false))
    return haveServersStarted(consumers);
  const recipients = await predictRecipients(context, { path, keys: [key], tree });
  const users = allConsumers(recipients)
    .map(({ workload }) => workload)
    .filter(({ isUnaffected }) => isUnaffected !== true);
  const own = consumers.filter((each) => users.some((user) => formatWorkload(user) === formatWorkload(each)));
  const isRunning = users.some((each) => running.includes(formatWorkload(each)) && keepsPreviousValue(each));
  const isIdleServer = (user: Workload): boolean =>
    user.isServerFor?.(undefined) === true &&
    ![...running, ...own.map(formatWorkload)].includes(formatWorkload(user));
  return (isRunning || own.some(hasStarted)) && haveServersStarted(own) && !users.some(isIdleServer);
}

function hasStarted(consumer: ConsumerProgress): boolean {
  return runsPods(consumer.kind) && consumerState(consumer) === 'verified';
}

function haveServersStarted(consumers: readonly ConsumerProgress[]): boolean {
  return consumers.filter(({ isServer }) => isServer).every(hasStarted);
}
