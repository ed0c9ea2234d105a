/** Works out from the configuration which credentials the issuers manage, and where they are stored. */

import type { KeyName, VaultPath } from '../../core/names/names.ts';
import { issuerTypes } from '../../core/ports/issuer-types.ts';
import type { IssuerEntry } from '../../core/ports/issuers.ts';
import { isAppType } from '../../core/presets/changes.ts';
import { parseTypedDuration } from '../../core/typed-time.ts';
import { allVaults } from './fleet-layout.ts';
import type { Configuration } from './schema/schema.ts';

export interface EntryLocation {
  readonly vault: string;
  readonly mount: string;
}

/** Applies the same defaults as the chart. */
export function locateIssuerEntry(
  configuration: Configuration,
  { vault = configuration.vault.name, mount }: Partial<EntryLocation>,
): EntryLocation {
  const section = allVaults(configuration).find(({ name }) => name === vault) ?? configuration.vault;
  return { vault, mount: mount ?? section.mount };
}

/** A login check has a `key`, and an issuer's entry a `secretKey`. */
interface ListedKey extends Partial<EntryLocation> {
  readonly path: VaultPath;
  readonly key?: KeyName;
  readonly secretKey?: KeyName;
}

/**
 * As in commands, a path may start with the name of its mount. If the same list also has the key without that name, the
 * two must be different paths, so the name is a folder's. The chart does the same.
 */
export function pathInMount(configuration: Configuration, item: ListedKey): VaultPath {
  const location = locateIssuerEntry(configuration, item);
  if (!item.path.startsWith(`${location.mount}/`)) return item.path;
  const rest = item.path.slice(location.mount.length + 1) as VaultPath;
  const { checks = [], issuers = [] } = configuration.worker ?? {};
  const list: readonly ListedKey[] = item.secretKey ? issuers.flatMap(({ entries }) => entries) : checks;
  const isTwin = (other: ListedKey): boolean =>
    other.path === rest &&
    (other.secretKey ?? other.key) === (item.secretKey ?? item.key) &&
    isEntryIn(configuration, other, location);
  return list.some(isTwin) ? item.path : rest;
}

export function isEntryIn(
  configuration: Configuration,
  entry: Partial<EntryLocation>,
  wanted: EntryLocation,
): boolean {
  const { vault, mount } = locateIssuerEntry(configuration, entry);
  return vault === wanted.vault && mount === wanted.mount;
}

export function issuerEntriesIn(configuration: Configuration, wanted: EntryLocation): readonly IssuerEntry[] {
  return (configuration.worker?.issuers ?? []).flatMap(
    ({ name, type, change, deleteAfter = '7d', entries, ...settings }) =>
      entries
        .filter((entry) => isEntryIn(configuration, entry, wanted))
        .map(({ path, secretKey, idKey, identity, lifetime }) => ({
          issuer: name,
          method: issuerTypes[type].method,
          preset: isAppType(type) && change === undefined ? type : undefined,
          path: pathInMount(configuration, { ...wanted, path, secretKey }),
          secretKey,
          idKey,
          identity,
          lifetimeMs: positiveMs(lifetime),
          deleteAfterMs: issuerTypes[type].settings.deleteAfter && positiveMs(deleteAfter),
          details: JSON.stringify([type, change, settings]),
        })),
  );
}

function positiveMs(duration: string | 0 = 0): number | undefined {
  const parsed = parseTypedDuration(String(duration));
  return 'ms' in parsed ? parsed.ms : undefined;
}
