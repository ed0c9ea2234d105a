/** Keeps a key that a pull request has added undelivered until its ExternalSecret reads it. */

import { fallBackTo } from '../../core/async/interruption.ts';
import { formatPlainName } from '../../core/names/locate.ts';
import type { VaultPath } from '../../core/names/names.ts';
import { type AddedKey, readAddedKeys } from '../../keys/metadata/added-keys.ts';
import type { StoredEntries } from '../../keys/metadata/lists.ts';
import { findLeaves, readKeyTree } from '../../keys/selection/nested.ts';
import type { PlanContext } from '../delivery/plan/context.ts';
import type { OtherHolder } from '../delivery/state.ts';

type Context = Pick<PlanContext, 'vault' | 'secretSync' | 'call'>;

/**
 * Returns the keys that their ExternalSecret doesn't pass on to its Secret, or that can't be checked. It leaves out a key
 * that Vault no longer has, or whose ExternalSecret doesn't read the path, so that a removal ends the wait.
 */
export async function findUnreadKeys(
  { vault, secretSync, call }: Context,
  path: VaultPath,
  added: readonly AddedKey[],
): Promise<readonly AddedKey[]> {
  const wanted = added.filter(({ reader }) =>
    secretSync.readersOf(path).some((each) => formatPlainName(each) === reader),
  );
  if (wanted.length === 0) return [];
  const check = async (): Promise<readonly AddedKey[]> => {
    const { names } = findLeaves(await readKeyTree(vault, path, call));
    const existing = wanted.filter(({ key }) => names.includes(key));
    const effects = await Promise.all(
      existing.map(({ key }) => secretSync.predictEffects({ path, keys: [key] }, vault, call)),
    );
    return existing.filter(({ reader }, index) =>
      effects[index]?.every((each) => formatPlainName(each.reader) !== reader || each.state === 'unchanged'),
    );
  };
  return check().catch(fallBackTo(wanted, call));
}

export async function findUnreadAddedKeys(
  context: Context,
  { path, metadata }: { readonly path: VaultPath; readonly metadata: StoredEntries },
): Promise<readonly OtherHolder[]> {
  const unread = await findUnreadKeys(context, path, readAddedKeys(metadata));
  return unread.map(({ key }) => ({
    kind: '',
    name: key,
    state: 'stale',
    reason: { code: 'added-key-unread', key },
  }));
}
