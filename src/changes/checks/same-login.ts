/** Finds the other keys that hold the password of a login that is about to change. */

import type { KeyName, VaultPath } from '../../core/names/names.ts';
import { loginIdOf } from '../../core/products/login-id.ts';
import { loginChecksAt } from '../../keys/selection/login-checks.ts';
import type { PlanContext } from '../delivery/plan/context.ts';

type Context = Pick<PlanContext, 'worker' | 'secretSync' | 'permissions' | 'actor'>;

/** Returns the name of each such key, unless the requester may not see it. */
export function findCopies(context: Context, path: VaultPath, keys: readonly KeyName[]): readonly string[] {
  const { worker, secretSync, permissions, actor } = context;
  const changed = loginChecksAt(context, path, keys);
  const logins = new Set(changed.flatMap((each) => loginIdOf(each) ?? []));
  if (logins.size === 0) return [];
  return (worker?.logins?.checks ?? [])
    .filter((each) => logins.has(loginIdOf(each) ?? '') && !changed.includes(each))
    .map((copy) => {
      const readers = secretSync.readersOf(copy.path);
      const isVisible = readers.some(({ namespace }) => permissions.allows(actor, 'read', { namespace }));
      return isVisible ? `${copy.key} in ${copy.path}` : 'a key that you can’t see';
    });
}
