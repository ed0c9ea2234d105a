/** Waits until a person has run the Vault command that a message shows. */

import { isDeepStrictEqual } from 'node:util';
import { isRecoverable } from '../../core/async/interruption.ts';
import { poll } from '../../core/async/poll.ts';
import { retryWhileUnavailable } from '../../core/async/retry.ts';
import { ChatelaineError } from '../../core/errors.ts';
import type { KeyName, QualifiedNamespace, ResourceName, VaultPath } from '../../core/names/names.ts';
import type { Lock, StepContext } from '../../engine/operation.ts';
import { existingKeys } from '../../keys/selection/existing.ts';
import { findLeaves } from '../../keys/selection/nested.ts';
import type { DeliveryState } from '../delivery/state.ts';
import { recordRolloutBaselines } from '../delivery/steps/prepare.ts';

type Context = StepContext<DeliveryState>;

interface CommandWait {
  /** The wait ends once all these ExternalSecrets are deleted. */
  readonly targets: readonly string[];
  /** When to stop waiting, in ISO 8601. */
  readonly until: string;
  readonly pollMs: number;
  readonly locks: readonly Lock[];
  isWritten(): Promise<boolean>;
  /** Throws to end the wait. */
  assertWanted?(): Promise<void>;
  databaseBaselines?(): Promise<DeliveryState['databaseUsers']>;
}

/** How long to wait for another operation to release a path's lock. */
const lockTimeoutMs = 15 * 60_000;

/** How long a person has to run the command. */
const commandTimeoutMs = 60 * 60_000;

export function commandDeadline(now: number): string {
  return new Date(now + commandTimeoutMs).toISOString();
}

/** Holds no lock while it waits, and then takes the locks. Returns false if nobody wrote in time. Safe to repeat. */
export async function awaitCommand(context: Context, wait: CommandWait): Promise<boolean> {
  const { clock, call } = context;
  await retryWhileUnavailable(clock, call, () => context.lock([]));
  if (!(await awaitWrite(context, wait))) return false;
  const options = { also: ['already-at-work'], timeoutMs: lockTimeoutMs } as const;
  await retryWhileUnavailable(clock, call, () => context.lock(wait.locks), options);
  return true;
}

/**
 * Keeps waiting while Vault is unavailable. External Secrets may sync the version, and pods and database operators may
 * react, before the bot notices it. The baselines therefore date from the last poll that didn't find it.
 */
function awaitWrite(context: Context, wait: CommandWait): Promise<boolean> {
  const timeLeftMs = (): number => Date.parse(wait.until) - context.clock.now();
  const unknown = (error: unknown): undefined => {
    if (!isRecoverable(error, context.call)) throw error;
    return undefined;
  };
  return poll(context, { intervalMs: () => Math.max(0, Math.min(wait.pollMs, timeLeftMs())) }, async () => {
    const { consumers, databaseUsers } = context.state;
    const baselines = {
      consumers: await recordRolloutBaselines(context),
      databaseUsers: (await wait.databaseBaselines?.().catch(unknown)) ?? databaseUsers,
    };
    const isWritten = await wait.isWritten().catch(unknown);
    if (isWritten) return true;
    await wait.assertWanted?.();
    if (isWritten === false) assertNotDeleted(context, wait.targets);
    if (isWritten === false && !isDeepStrictEqual(baselines, { consumers, databaseUsers }))
      context.update(baselines);
    return timeLeftMs() <= 0 ? false : undefined;
  });
}

function assertNotDeleted({ cluster, secretSync }: Context, targets: readonly string[]): void {
  const { ready, problems } = cluster.health();
  const exists = (target: string): boolean =>
    secretSync.secretOwners(...(target.split('/') as [QualifiedNamespace, ResourceName])).length > 0;
  if (!ready || problems.length > 0 || targets.length === 0 || targets.some(exists)) return;
  throw new ChatelaineError({
    code: 'no-such-secret',
    activity: 'waiting for your Vault command',
    problem: 'the ExternalSecret was deleted',
    state: 'Chatelaine wrote nothing, and any values stay in Vault.',
    next: 'Don’t run the command that was shown. If the app was moved, start again with its new name.',
  });
}

/** Returns those of the keys that the path's newest version has. */
export async function keysInVault(
  context: Context,
  path: VaultPath,
  keys: readonly KeyName[],
): Promise<readonly KeyName[]> {
  if (keys.length === 0) return [];
  const { names } = findLeaves(await existingKeys(context.vault, path, context.within(10_000)));
  return keys.filter((key) => names.includes(key));
}
