/** Lets a user name a key as their app sees it. A Vault key with that name takes precedence. */

import { isKnownError } from '../../core/errors.ts';
import { KeyName, type VaultPath } from '../../core/names/names.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import { quoteIfWord } from '../../core/text.ts';
import type { RequestContext } from '../../engine/operation.ts';

/** The Vault keys from which an ExternalSecret makes this key of its Secret, if their names differ from it. */
export function findVaultKeys(
  { reads, renamedInTemplate = [] }: SyncedSecret,
  name: KeyName,
  path?: VaultPath,
): readonly KeyName[] {
  const inputs = renamedInTemplate.flatMap(({ from, to }) => (to === name ? from : []));
  const keys = (inputs.length > 0 ? inputs : [name]).flatMap((input) => {
    const read = reads.findLast(({ secretKey }) => secretKey === input);
    if (path !== undefined && read !== undefined && read.path !== path) return [];
    return read?.property ?? KeyName.safeParse(input).data ?? [];
  });
  return [...new Set(keys)].filter((key) => key !== name);
}

interface KeyRequest {
  readonly target: string;
  readonly action: 'rotate' | 'set';
  readonly keys: readonly KeyName[];
}

/** Repeats `run` with the names in Vault, if it doesn't know the typed ones. */
export async function withVaultKeys<Result>(
  { secrets, addNote }: Pick<RequestContext, 'secrets' | 'addNote'>,
  { target, action, keys }: KeyRequest,
  run: (keys: readonly KeyName[]) => Promise<Result>,
): Promise<Result> {
  try {
    return await run(keys);
  } catch (error) {
    if (!isKnownError(error, 'no-such-property')) throw error;
    const reader = secrets.identify(target, action, keys).target;
    const exists = (key: KeyName): boolean =>
      error.candidates?.includes(key) === true || reader.reads.some(({ property }) => property === key);
    const inVault = keys.map((key) => (!exists(key) && onlyVaultKey(reader, key, action)) || key);
    const renamed = inVault.filter((key) => !keys.includes(key));
    if (renamed.length === 0) throw error;
    addNote?.('named-in-vault', ...renamed.map(quoteIfWord));
    return run(inVault);
  }
}

/** Someone who sets `DATABASE_URL` would enter a whole URL, which must not become the password in it. */
function onlyVaultKey(
  reader: SyncedSecret,
  name: KeyName,
  action: KeyRequest['action'],
): KeyName | undefined {
  const isComputed = reader.renamedInTemplate?.some(
    ({ to, isDerived, isEmbedded }) => to === name && (isDerived || isEmbedded),
  );
  const [key, another] = findVaultKeys(reader, name);
  return another !== undefined || (action === 'set' && isComputed) ? undefined : key;
}
