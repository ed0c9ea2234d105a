/** Stores in custom_metadata when each key is due for rotation. */

import { PropertyName } from '../core/names.ts';
import { dayMs } from '../core/time.ts';
import type { SecretMetadata } from '../ports/vault.ts';
import type { CustomMetadata, MetadataPatch } from './metadata.ts';
import { entriesPatch, readEntries } from './metadata.ts';
import type { VersionRecord } from './version-metadata.ts';
import { readVersionRecords } from './version-metadata.ts';

/** How often a property must be rotated, or with `*` the whole secret, for which any new version counts. */
const policyKey = 'chatelaine-every';

const rotatedKey = 'chatelaine-rotated';

/** Not a valid name of a property. */
const wholeSecret = '*';

export const maxDays = 3650;

/** How often to rotate, and when the next rotation is due. */
export interface RotationPolicy {
  /** Absent if the policy is for the whole secret. */
  readonly property?: string;
  readonly days: number;
  /** The last known rotation, ISO 8601. */
  readonly last: string;
  /** Who did it, an actor's id; absent if unknown. */
  readonly by?: string;
  /** ISO 8601. */
  readonly due: string;
  /** If it is rotated by itself: with whose rights, an actor's id. */
  readonly autoBy?: string | undefined;
}

/** `90d`, `12w` as days; undefined for anything else. */
export function parseDays(text: string): number | undefined {
  const match = /^(\d{1,4})([dw])$/.exec(text);
  const days = Number(match?.[1]) * (match?.[2] === 'w' ? 7 : 1);
  return match !== null && days >= 1 && days <= maxDays ? days : undefined;
}

/**
 * Sets the policy of these properties (none: of the whole secret), or removes it if `days` is undefined. `autoBy`: who has
 * them rotated by themselves, an actor's id.
 */
export function rotationPolicyPatch(
  metadata: SecretMetadata,
  properties: readonly PropertyName[],
  days: number | undefined,
  autoBy?: string,
): MetadataPatch {
  const { custom } = metadata;
  const entries = readEntries(custom, policyKey);
  for (const name of properties.length === 0 ? [wholeSecret] : properties) {
    if (days === undefined) entries.delete(name);
    else entries.set(name, autoBy === undefined ? `${days}d` : `${days}d|${autoBy.replace(/[^\w-]/g, '_')}`);
  }
  return {
    ...entriesPatch(custom, policyKey, entries),
    ...entriesPatch(custom, rotatedKey, rotationEntries(metadata, entries.keys())),
  };
}

/** Records who rotated these properties, and when. Safe to repeat. */
export function lastRotationPatch(
  metadata: SecretMetadata,
  properties: readonly PropertyName[],
  { version, actor, at }: Pick<VersionRecord, 'version' | 'actor' | 'at'>,
): MetadataPatch {
  const { custom } = metadata;
  const before = { ...metadata, versions: metadata.versions.filter((each) => each.version < version) };
  const entries = rotationEntries(before, readEntries(custom, policyKey).keys());
  for (const name of properties) entries.set(name, `${at}|${actor.replace(/[^\w?-]/g, '_')}`);
  return entriesPatch(custom, rotatedKey, entries);
}

/**
 * The recorded rotations. Properties with a policy and without a record get the date that counts for them now:
 * read from the versions each time, it would move as Vault drops old ones, and somebody who rotates a sibling
 * every week would never be reminded.
 */
function rotationEntries(metadata: SecretMetadata, withPolicy: Iterable<string>): Map<string, string> {
  const entries = readEntries(metadata.custom, rotatedKey);
  for (const name of withPolicy) {
    if (name === wholeSecret || entries.has(name)) continue;
    const known = lastRotationOf(metadata, name);
    if (known !== undefined) entries.set(name, `${known.last}|?`);
  }
  return entries;
}

/** Malformed policies are skipped: people edit custom_metadata too. */
export function readRotationPolicies(metadata: SecretMetadata): readonly RotationPolicy[] {
  return [...readEntries(metadata.custom, policyKey)].flatMap(([name, text]): readonly RotationPolicy[] => {
    const [every = '', ...rest] = text.split('|');
    // An unknown field may restrict automatic rotation, so it stays in `by` and invalidates it.
    const by = rest.join('|');
    const days = parseDays(every);
    const last = name === wholeSecret ? lastRotationOfSecret(metadata) : lastRotationOf(metadata, name);
    if (days === undefined || last === undefined || Number.isNaN(Date.parse(last.last))) return [];
    const due = new Date(Date.parse(last.last) + days * dayMs).toISOString();
    if (name === wholeSecret) return [{ days, ...last, due }];
    // Malformed, it is still a policy: only nobody's rights are there to rotate it with.
    const autoBy = /^[UW][A-Z0-9]{2,30}$/.test(by) ? by : undefined;
    return [{ property: name, days, ...last, due, autoBy }];
  });
}

type LastRotation = Pick<RotationPolicy, 'last' | 'by'>;

/** When the current version was written, by anyone. */
function lastRotationOfSecret({
  versions,
  currentVersion,
  custom,
}: SecretMetadata): LastRotation | undefined {
  const record = readVersionRecords(custom).find(({ version }) => version === currentVersion);
  const current = versions.find(({ version }) => version === currentVersion);
  const last = record?.at ?? current?.createdTime;
  return last === undefined ? undefined : { last, ...rotatedBy(record?.actor) };
}

/**
 * As recorded. If nobody is known to have rotated it: the newest version that isn't ours, since it may have
 * changed the property, or else what was recorded with the policy, or the oldest version that Vault still has.
 * So a reminder may come early. It may also come late, if others wrote versions.
 */
function lastRotationOf({ versions, custom }: SecretMetadata, property: string): LastRotation | undefined {
  const recorded = recordedRotation(custom, property);
  if (recorded?.by !== undefined) return recorded;
  const ours = new Set(readVersionRecords(custom).map(({ version }) => version));
  const others = versions.findLast((each) => !ours.has(each.version))?.createdTime;
  const start = recorded?.last ?? versions[0]?.createdTime;
  if (start === undefined) return undefined;
  return { last: others !== undefined && Date.parse(others) > Date.parse(start) ? others : start };
}

function recordedRotation(custom: CustomMetadata, property: string): LastRotation | undefined {
  const [at, actor] = readEntries(custom, rotatedKey).get(property)?.split('|') ?? [];
  return at === undefined || Number.isNaN(Date.parse(at)) ? undefined : { last: at, ...rotatedBy(actor) };
}

function rotatedBy(actor: string | undefined): { readonly by?: string } {
  return actor === undefined || actor === '?' ? {} : { by: actor };
}
