/** Lists the paths that an ExternalSecret reads and that the bot can't name. */

import { sentence } from '../../core/cards/card.ts';
import { formatObjectName } from '../../core/names/names.ts';
import type { SyncedSecret, UnsupportedRead } from '../../core/ports/secret-sync.ts';
import {
  describeUnsupportedPath,
  maxNamedKeys,
  maxShownNameLength,
  type UnsupportedPath,
  unsupportedPathAdvice,
} from '../../core/reasons/unsupported-names.ts';
import { count } from '../../core/text.ts';

type Reader = Pick<SyncedSecret, 'namespace' | 'name' | 'unsupportedReads'>;

/** Returns one entry for each path. Names are cut, because journals store the entries. */
export function unsupportedPathsOf(reader: Reader, mount: string): readonly UnsupportedPath[] {
  if (reader.unsupportedReads === undefined) return [];
  return [...Map.groupBy(reader.unsupportedReads, ({ path }) => path)].map(([path, reads]) => {
    const isWhole = reads.some(({ property }) => property === undefined);
    const keys = isWhole ? [] : [...new Set(reads.flatMap(({ property }) => property ?? []))];
    return {
      reader: formatObjectName(reader),
      mount,
      // One character more than a valid path may have, so that the cause can still be found.
      path: path.slice(0, 513),
      keys: keys.slice(0, maxNamedKeys).map((key) => key.slice(0, maxShownNameLength)),
      moreKeys: Math.max(0, keys.length - maxNamedKeys),
    };
  });
}

/** Whether the entry reads one of these keys, under its name in Vault or in the Secret. */
export function namesKey({ property, secretKey }: UnsupportedRead, keys: readonly string[]): boolean {
  return keys.some((key) => key === property || key === secretKey);
}

/** Like `namesKey`, but an entry that reads the whole path counts too. No keys stand for any key. */
export function maySupplyKey(read: UnsupportedRead, keys: readonly string[]): boolean {
  return keys.length === 0 || read.property === undefined || namesKey(read, keys);
}

const maxLines = 3;

export function unsupportedPathLines(paths: readonly UnsupportedPath[]): readonly string[] {
  if (paths.length === 0) return [];
  const more = paths.length - maxLines;
  return [
    ...paths.slice(0, maxLines).map((each) => sentence(describeUnsupportedPath(each))),
    `${more > 0 ? `The same applies to ${count(more, 'more path')}. ` : ''}${unsupportedPathAdvice}.`,
  ];
}

/** Explains why none of the supported paths has these keys. Undefined if no other path is known to have one. */
export function explainUnsupportedKeys(
  reader: Reader,
  mount: string,
  keys: readonly string[],
): { readonly problem: string; readonly next: string } | undefined {
  const unsupportedReads = reader.unsupportedReads?.filter(
    (each) => keys.length === 0 || namesKey(each, keys),
  );
  const [first] = unsupportedPathsOf({ ...reader, unsupportedReads }, mount);
  return first && { problem: describeUnsupportedPath(first), next: `${unsupportedPathAdvice}.` };
}
