/** Refuses a command that a freeze blocks. */

import { isKnownError } from '../../core/errors.ts';
import { isOutsideRequest } from '../../core/names/locate.ts';
import { formatObjectName, KeyName, VaultPath } from '../../core/names/names.ts';
import { everything, type Touched } from '../../engine/permissions/freeze-scope.ts';
import type { Permission } from '../../engine/permissions/permissions.ts';
import type { Secret } from '../../engine/permissions/visible-secrets.ts';
import { findSecretToChange, type PathContext } from '../../keys/selection/choose-path.ts';
import { frozenError } from '../../workflows/freeze/frozen-error.ts';
import { findBlockingFreeze } from '../../workflows/freeze/state.ts';
import type { Freezes } from '../../workflows/freeze/store.ts';
import {
  type ChangeView,
  touchedInClusters,
  touchedInView,
} from '../../workflows/freeze/touched-clusters.ts';
import type { Command } from './command.ts';

export interface FreezeCheckContext extends PathContext, ChangeView {
  readonly freezes: Freezes;
  /** Whether `startFreezeCheck` was called for this request. */
  readonly isCheckStarted?: boolean;
}

function isExempt({ allowedWhileFrozen, writes }: Command): boolean {
  return allowedWhileFrozen ?? !writes;
}

/**
 * Starts reading the freezes while the request is still being saved, to save time. The read starts after the request
 * arrived, so it sees every freeze that was set before the request.
 */
export function startFreezeCheck(freezes: Freezes, command: Command): void {
  if (!isExempt(command)) freezes.prefetch();
}

/** Throws `frozen` if a freeze blocks the command. Also throws if the freezes can't be read. */
export async function assertNotFrozen(
  context: FreezeCheckContext,
  command: Command,
  args: unknown,
): Promise<void> {
  if (isExempt(command)) return;
  const { freezes, call, isCheckStarted = false } = context;
  const frozen = await (isCheckStarted ? freezes.readRecent(call) : freezes.read(call));
  // Work out what the command affects only if some freeze has a limited scope, because that may take a request to
  // Vault.
  const isScoped = frozen.unreadable !== true && frozen.freezes.some(({ scope }) => scope !== everything);
  const touched = isScoped ? await touchedBy(context, command, args) : undefined;
  const freeze = findBlockingFreeze(frozen, () => touched, context.fleet.clusters);
  if (freeze !== undefined) throw frozenError(freeze, context);
}

/** The commands with these permissions change only the path that supplies their keys. */
const changesOnePath: readonly Permission[] = ['rotate', 'set', 'policy'];

const targetErrors = [
  'no-such-secret',
  'no-such-property',
  'ambiguous-secret',
  'not-permitted',
  'bad-argument',
] as const;

/** Lists the namespaces, secrets and paths that the command affects, as far as its arguments show. */
async function touchedBy(
  context: FreezeCheckContext,
  { permission }: Command,
  args: unknown,
): Promise<Touched> {
  const given = args as { readonly target?: unknown; readonly properties?: unknown; readonly path?: unknown };
  const { target } = given;
  if (typeof target !== 'string') return undefined;
  const keys = KeyName.array().safeParse(given.properties).data ?? [];
  const request = { target, permission, keys, path: VaultPath.safeParse(given.path).data };
  const narrowed = changesOnePath.includes(permission)
    ? await findSecretToChange(context, request).catch(ignoreTargetError)
    : undefined;
  try {
    const secret = narrowed ?? context.secrets.find(target, permission, keys);
    return permission === 'sync'
      ? touchedBySync(secret, context)
      : touchedInClusters(touchedOf(secret), context);
  } catch (error) {
    return ignoreTargetError(error) ?? [];
  }
}

/**
 * If the target can't be resolved, there is nothing to check: the command will report the same error, and change
 * nothing.
 */
function ignoreTargetError(error: unknown): undefined {
  if (!isKnownError(error, ...targetErrors)) throw error;
  return undefined;
}

/**
 * Lists the names that a sync affects. It changes no value in Vault, so ExternalSecrets in clusters that it doesn't
 * sync are left out.
 */
function touchedBySync(secret: Secret, { view }: ChangeView): Touched {
  const readers = secret.readers.filter((each) => !isOutsideRequest(view, each));
  return touchedInView(touchedOf({ ...secret, readers }), view);
}

function touchedOf({ target, paths, readers }: Secret): readonly string[] {
  return [target, ...readers]
    .flatMap((each): string[] => [each.namespace, formatObjectName(each)])
    .concat(paths);
}
