/**
 * Converts the custom_metadata that earlier releases wrote to its current form. This happens at every read, because a
 * restored snapshot brings old forms back. A patch is always made from the stored entries, never from the result.
 */

import type { MetadataPatch } from '../../core/ports/vault.ts';
import { type CustomMetadata, listPatch, readList, splitEntry, withPatch } from './lists.ts';

const naturesKey = 'chatelaine-natures';

const locationsKey = 'chatelaine-locations';

const changesKey = 'chatelaine-changes';

const locationOfNature = new Map([
  ['self-contained', 'vault-only'],
  ['two-sided', 'shared'],
  ['external', 'external'],
]);

export function upgradeMetadata(custom: CustomMetadata): CustomMetadata {
  const patch = { ...naturesAsLocations(custom), ...firstVersionWithoutLeak(custom) };
  return Object.keys(patch).length === 0 ? custom : withPatch(custom, patch);
}

/** The first releases called a location a nature. A key may end up with two locations, and the stricter one wins. */
function naturesAsLocations(custom: CustomMetadata): MetadataPatch {
  const added = readList(custom, naturesKey).map((item) => {
    const [name, nature] = splitEntry(item);
    // Any other text must stay unreadable, even if it is a location.
    return nature === undefined ? item : `${name}=${locationOfNature.get(nature) ?? `?${nature}`}`;
  });
  if (added.length === 0) return {};
  return {
    ...listPatch(custom, naturesKey, []),
    ...listPatch(custom, locationsKey, [...readList(custom, locationsKey), ...added]),
  };
}

/** Releases up to 0.4.0 set `isAfterLeak` on every first version, although nothing can have leaked before it. */
function firstVersionWithoutLeak(custom: CustomMetadata): MetadataPatch {
  const stored = readList(custom, changesKey);
  const items = stored.map((item) =>
    item.startsWith('v1=') ? item.replace(/&isAfterLeak=[^&]*/, '') : item,
  );
  return items.every((item, index) => item === stored[index]) ? {} : listPatch(custom, changesKey, items);
}

/** Removes the natures of the keys whose location is being saved. Otherwise a stricter nature would still win. */
export function replacedNaturesPatch(
  custom: CustomMetadata,
  isSaved: (item: string) => boolean,
): MetadataPatch {
  return listPatch(
    custom,
    naturesKey,
    readList(custom, naturesKey).filter((item) => !isSaved(item)),
  );
}
