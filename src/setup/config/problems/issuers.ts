/** Finds mistakes in `worker.issuers` that the schema can't express. */

import { isDeepStrictEqual } from 'node:util';
import { type IssuerSetting, type IssuerType, issuerTypes } from '../../../core/ports/issuer-types.ts';
import { allVaults, mountsOf } from '../fleet-layout.ts';
import { type EntryLocation, locateIssuerEntry, pathInMount } from '../issuers.ts';
import type { IssuerSection } from '../schema/issuers.ts';
import type { Configuration } from '../schema/schema.ts';
import { type Problem, problemIf, within } from './schema.ts';

/** A setting that is a problem if an earlier one has the same `value`. */
interface Claim extends Problem {
  readonly value: string;
}

/** The settings that depend on the type. */
export const issuerSettings: readonly IssuerSetting[] = [
  'secretName',
  'url',
  'image',
  'command',
  'deleteAfter',
  'request',
  'accepted',
  'refused',
  'change',
];

export const entrySettings: readonly IssuerSetting[] = ['idKey', 'initialId', 'lifetime'];

export function issuerProblems(configuration: Configuration): readonly Problem[] {
  const issuers = configuration.worker?.issuers ?? [];
  const claims = within(['worker', 'issuers'], issuers, (issuer) => claimsOf(configuration, issuer));
  return [
    ...within(['worker', 'issuers'], issuers, (issuer) => [
      ...settingProblems(issuer.type, issuer, issuerSettings),
      ...schemeProblems(issuer.url, issuerTypes[issuer.type].schemes),
      ...within(['entries'], issuer.entries, (entry) => [
        ...settingProblems(issuer.type, entry, entrySettings),
        ...locationProblems(configuration, entry),
        ...identityProblems(configuration, issuer, entry),
      ]),
    ]),
    ...[...Map.groupBy(claims, ({ value }) => value).values()].flatMap((same) => same.slice(1)),
  ];
}

function settingProblems(
  type: IssuerType,
  given: Partial<Record<IssuerSetting, unknown>>,
  names: readonly IssuerSetting[],
): readonly Problem[] {
  return names.flatMap((name) => {
    const use = issuerTypes[type].settings[name];
    return given[name] === undefined
      ? problemIf(use === 'required', [name], `is required for the type ${type}`)
      : problemIf(use === undefined, [name], `isn’t supported by the type ${type}. Remove it`);
  });
}

export function schemeProblems(url: string | undefined, schemes: readonly string[]): readonly Problem[] {
  const parsed = URL.parse(url ?? '');
  if (url === undefined || (parsed?.hostname && schemes.includes(parsed.protocol.slice(0, -1)))) return [];
  const starts = schemes.map((each) => `${each}://`).join(' or ');
  return [{ key: ['url'], problem: `must be a URL that starts with ${starts}` }];
}

export function locationProblems(
  configuration: Configuration,
  entry: Partial<EntryLocation>,
): readonly Problem[] {
  const { vault, mount } = locateIssuerEntry(configuration, entry);
  const vaults = allVaults(configuration);
  const section = vaults.find(({ name }) => name === vault);
  if (section === undefined)
    return [
      { key: ['vault'], problem: `must be a configured Vault: ${vaults.map(({ name }) => name).join(', ')}` },
    ];
  const mounts: readonly string[] = mountsOf(section);
  return mounts.includes(mount)
    ? []
    : [{ key: ['mount'], problem: `must be a configured mount of its Vault: ${mounts.join(', ')}` }];
}

/** Entries with one identity may share a credential. Before a revocation, the bot checks only those in the same mount. */
function identityProblems(
  configuration: Configuration,
  { entries }: IssuerSection,
  entry: IssuerSection['entries'][number],
): readonly Problem[] {
  const first = entries.find(({ identity }) => identity === entry.identity) ?? entry;
  return problemIf(
    !isDeepStrictEqual(locateIssuerEntry(configuration, first), locateIssuerEntry(configuration, entry)),
    ['identity'],
    'is also used in another Vault or mount. Give this entry its own identity',
  );
}

function claimsOf(configuration: Configuration, { name, type, entries }: IssuerSection): readonly Claim[] {
  const claim = (key: string, parts: readonly unknown[], problem: string): readonly Claim[] =>
    parts.includes(undefined) ? [] : [{ key: [key], value: JSON.stringify(parts), problem }];
  return [
    ...claim('name', [name], 'is already the name of another issuer'),
    ...within(['entries'], entries, (entry) => [
      ...(['secretKey', 'idKey'] as const).flatMap((key) =>
        claim(
          key,
          [locateIssuerEntry(configuration, entry), pathInMount(configuration, entry), entry[key]],
          'names a key that is already managed. List each key of a path only once',
        ),
      ),
      ...claim(
        'initialId',
        [name, 'initialId', entry.initialId],
        'is also in another entry, whose apps would lose the credential when this one is rotated. Remove it from both',
      ),
      ...claim(
        'identity',
        [name, 'identity', issuerTypes[type].sharesIdentities ? undefined : entry.identity],
        `is already used by another entry. With the type ${type}, each entry needs its own user`,
      ),
    ]),
  ];
}
