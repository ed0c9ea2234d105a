/** Finds the keys that a login check or an issuer's entry may have been meant for, but doesn't apply to. */

import type { KeyName, VaultPath } from '../../core/names/names.ts';
import type { AmbiguousPath } from '../../core/ports/issuers.ts';
import { type EntryLocation, locateIssuerEntry, pathInMount } from './issuers.ts';
import type { Configuration } from './schema/schema.ts';

interface Item extends Partial<EntryLocation> {
  readonly list: AmbiguousPath['list'];
  readonly entry: string;
  readonly path: VaultPath;
  readonly key: KeyName;
}

export function ambiguousPathsIn(
  configuration: Configuration,
  wanted: EntryLocation,
): readonly AmbiguousPath[] {
  const { checks = [], issuers = [] } = configuration.worker ?? {};
  const items = [
    ...checks.map((check, at): Item => ({ ...check, list: 'checks', entry: `worker.checks[${at}]` })),
    ...issuers.flatMap(({ entries }, issuer) =>
      entries.map(
        (entry, at): Item => ({
          ...entry,
          key: entry.secretKey,
          list: 'issuers',
          entry: `worker.issuers[${issuer}].entries[${at}]`,
        }),
      ),
    ),
  ].filter((item) => locateIssuerEntry(configuration, item).vault === wanted.vault);
  const fullName = (item: Item): string =>
    `${locateIssuerEntry(configuration, item).mount}/${pathInMount(configuration, item)}`;
  const covered = new Set(items.map((item) => `${item.list} ${fullName(item)} ${item.key}`));
  return items.flatMap((item) => {
    const { list, entry, key } = item;
    return otherReadings(configuration, item, wanted)
      .filter((path) => !covered.has(`${list} ${wanted.mount}/${path} ${key}`))
      .map((path) => ({
        list,
        entry,
        written: item.path,
        readAs: fullName(item),
        mount: wanted.mount,
        path,
        key,
      }));
  });
}

/** The start of a path may be a folder that is named like its mount, the API's `data/`, or another mount. */
function otherReadings(
  configuration: Configuration,
  item: Item,
  wanted: EntryLocation,
): readonly VaultPath[] {
  const prefix = `${wanted.mount}/`;
  if (!item.path.startsWith(prefix)) return [];
  const rest = item.path.slice(prefix.length) as VaultPath;
  if (locateIssuerEntry(configuration, item).mount !== wanted.mount)
    return item.mount === undefined ? [rest] : [];
  return rest.startsWith('data/') ? [item.path, rest.slice('data/'.length) as VaultPath] : [item.path];
}
