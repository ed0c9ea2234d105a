/** Refuses a command that a freeze blocks. */

import { isKnownError } from '../core/errors.ts';
import { formatObjectName, PropertyName } from '../core/names.ts';
import { frozenError } from '../freeze/frozen-error.ts';
import { findBlockingFreeze } from '../freeze/state.ts';
import type { Freezes } from '../freeze/store.ts';
import type { Touched } from '../permissions/freeze-scope.ts';
import type { Permissions } from '../permissions/permissions.ts';
import type { Secret, Secrets } from '../permissions/visible-secrets.ts';
import type { Command } from './command.ts';

export interface FreezeCheckOptions {
  readonly freezes: Freezes;
  readonly permissions: Permissions;
}

/** Throws `frozen` if a freeze blocks the command. Also throws if the freezes can't be read. */
export async function assertNotFrozen(
  { freezes, permissions }: FreezeCheckOptions,
  secrets: Secrets,
  command: Command,
  args: unknown,
): Promise<void> {
  if (command.allowedWhileFrozen ?? !command.writes) return;
  const frozen = await freezes.read();
  const freeze = findBlockingFreeze(frozen, () => touchedBy(secrets, command, args));
  if (freeze !== undefined) throw frozenError(freeze, { permissions });
}

/** Lists the namespaces, secrets and paths that the command affects, as far as its arguments show. */
function touchedBy(secrets: Secrets, command: Command, args: unknown): Touched {
  const { target, properties } = args as { readonly target?: unknown; readonly properties?: unknown };
  if (typeof target !== 'string') return undefined;
  const named = PropertyName.array().safeParse(properties);
  try {
    return touchedOf(secrets.find(target, command.permission, named.data ?? []));
  } catch (error) {
    // The command itself reports what is wrong with its target, and changes nothing.
    if (isKnownError(error, 'no-such-secret', 'ambiguous-secret', 'not-permitted', 'bad-argument')) return [];
    throw error;
  }
}

function touchedOf({ target, paths, readers }: Secret): Touched {
  return [target, ...readers]
    .flatMap((each): string[] => [each.namespace, formatObjectName(each)])
    .concat(paths);
}
