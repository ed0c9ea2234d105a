import { createHash } from 'node:crypto';
import { PropertyName } from '../core/names.ts';
import { dayMs } from '../core/time.ts';
import type { DatabaseUserName } from '../ports/databases.ts';
import type { SecretMetadata } from '../ports/vault.ts';
import type { Recipe } from './generate.ts';
import { alphabets, maxValueLength, recipeKey, recipeProblem, valueKinds } from './generate.ts';
import type { KeyPairKind } from './key-pairs.ts';
import { keyPairKinds, keyPairNames, keyPairRecipeKey } from './key-pairs.ts';

export type CustomMetadata = Readonly<Record<string, string>>;

/** Changes to custom_metadata; null removes a key. */
export type MetadataPatch = Record<string, string | null>;

/**
 * Lists are stored in a secret's custom_metadata as `name=text,name=text`. KV v2 allows 64 keys of 512 bytes
 * each, so a longer list continues in `<key>-2`, `<key>-3` …
 */
const maxBytes = 512;

/** Every item of a list, including malformed ones: people edit custom_metadata too. */
export function readList(custom: CustomMetadata, key: string): readonly string[] {
  return partsOf(custom, key)
    .flatMap((part) => (custom[partKey(key, part)] ?? '').split(','))
    .map((item) => item.trim())
    .filter((item) => item !== '');
}

/** The numbers of the parts that exist. A missing part doesn't end the list. */
function partsOf(custom: CustomMetadata, key: string): readonly number[] {
  return Object.keys(custom)
    .flatMap((each) => {
      const part = each === key ? 1 : Number(each.slice(key.length + 1));
      return Number.isInteger(part) && part >= 1 && partKey(key, part) === each ? part : [];
    })
    .toSorted((a, b) => a - b);
}

/** An item's name and text. An item that isn't `name=text` is returned whole, without a text. */
export function splitEntry(item: string): readonly [name: string, text?: string] {
  const at = item.indexOf('=');
  return at > 0 ? [item.slice(0, at).trim(), item.slice(at + 1).trim()] : [item];
}

/** The items that have the form `name=text`. */
export function readEntries(custom: CustomMetadata, key: string): Map<string, string> {
  const entries = new Map<string, string>();
  for (const [name, text] of readList(custom, key).map(splitEntry))
    if (text !== undefined) entries.set(name, text);
  return entries;
}

function malformedItems(custom: CustomMetadata, key: string): readonly string[] {
  return readList(custom, key).filter((item) => splitEntry(item)[1] === undefined);
}

/** Replaces the list's entries with these, none of which may contain a comma. Malformed items are kept. */
export function entriesPatch(
  custom: CustomMetadata,
  key: string,
  entries: ReadonlyMap<string, string>,
): MetadataPatch {
  const items = [...entries].map(([name, text]) => `${name}=${text}`);
  return listPatch(custom, key, [...items, ...malformedItems(custom, key)]);
}

/** Replaces the whole list with these items. */
export function listPatch(custom: CustomMetadata, key: string, items: readonly string[]): MetadataPatch {
  const parts: string[] = [];
  for (const item of items) {
    const last = parts.at(-1);
    if (last !== undefined && Buffer.byteLength(`${last},${item}`) <= maxBytes)
      parts[parts.length - 1] = `${last},${item}`;
    else parts.push(item);
  }
  const patch: MetadataPatch = {};
  for (const part of partsOf(custom, key)) patch[partKey(key, part)] = null;
  for (const [index, part] of parts.entries()) patch[partKey(key, index + 1)] = part;
  return patch;
}

function partKey(key: string, part: number): string {
  return part === 1 ? key : `${key}-${part}`;
}

/**
 * KV v2 versions have no author. So custom_metadata records who wrote the latest versions, and which version
 * was the last to be proven in the cluster.
 */
export interface VersionRecord {
  readonly version: number;
  /** An actor's id, or `?` if a crash left it unknown whether this bot or somebody else wrote the version. */
  readonly actor: string;
  readonly operation: string;
  /** ISO 8601, whole seconds. */
  readonly at: string;
}

const versionKey = 'chatelaine-versions';

const provenKey = 'chatelaine-proven';

/** Enough to enforce any limit of rotations a day; about 2.5 KB of custom_metadata. */
export const maxVersionRecords = 50;

/** Newest first. */
export function readVersionRecords(custom: CustomMetadata): readonly VersionRecord[] {
  const records: VersionRecord[] = [];
  for (const [name, text] of readEntries(custom, versionKey)) {
    const [actor, operation, at] = text.split('|');
    const version = /^v(\d{1,9})$/.exec(name)?.[1];
    if (version === undefined || actor === undefined || operation === undefined || at === undefined) continue;
    records.push({ version: Number(version), actor, operation, at });
  }
  return records.toSorted((a, b) => b.version - a.version);
}

/** Adds a record and drops the oldest. Another operation's record of the version stays. Safe to repeat. */
export function versionRecordPatch(custom: CustomMetadata, record: VersionRecord): MetadataPatch {
  const known = readVersionRecords(custom);
  if (known.some(({ version, operation }) => version === record.version && operation !== record.operation))
    return {};
  // Other entries keep their text, which may have fields that this release doesn't know.
  const name = `v${record.version}`;
  const others = [...readEntries(custom, versionKey)]
    .filter(([other]) => other !== name)
    .toSorted(([a], [b]) => b.localeCompare(a, 'en', { numeric: true }));
  const entries = [[name, formatRecord(record)] as const, ...others].slice(0, maxVersionRecords);
  return entriesPatch(custom, versionKey, new Map(entries));
}

/**
 * When the bot wrote each version, newest first, for the rate limit. If a record can't be read, its version still
 * counts, with Vault's own timestamp.
 */
export function readWriteTimes({
  custom,
  versions,
}: Pick<SecretMetadata, 'custom' | 'versions'>): readonly Pick<VersionRecord, 'version' | 'at'>[] {
  const records = readVersionRecords(custom).filter(({ at }) => !Number.isNaN(Date.parse(at)));
  const names = readList(custom, versionKey).map((item) => splitEntry(item)[0]);
  const hasUnattributed = names.some((name) => !/^v\d+$/.test(name));
  const unreadable = versions
    .filter(({ version }) => hasUnattributed || names.includes(`v${version}`))
    .filter(({ version }) => !records.some((record) => record.version === version))
    .map(({ version, createdTime }) => ({ version, at: createdTime }));
  return [...records, ...unreadable].toSorted((a, b) => b.version - a.version);
}

function formatRecord({ actor, operation, at }: VersionRecord): string {
  return `${actor.replace(/[^\w?-]/g, '_')}|${operation}|${at}`;
}

/** The last version that was seen live in every reader. */
export function readProvenVersion(custom: CustomMetadata): number | undefined {
  const version = /^v(\d{1,9})$/.exec(custom[provenKey] ?? '')?.[1];
  return version === undefined ? undefined : Number(version);
}

const provenBeforeKey = 'chatelaine-proven-before';

/** The one that was proven before the last: where an undo leads. */
export function readProvenBefore(custom: CustomMetadata): number | undefined {
  const version = /^v(\d{1,9})$/.exec(custom[provenBeforeKey] ?? '')?.[1];
  return version === undefined ? undefined : Number(version);
}

export function provenVersionPatch(version: number, before?: number): Record<string, string> {
  return {
    [provenKey]: `v${version}`,
    ...(before === undefined || before >= version ? {} : { [provenBeforeKey]: `v${before}` }),
  };
}

/** The version of its Secret that a database's user had before the last write, so that a later sync can tell. */
const databasesKey = 'chatelaine-databases';

/** An entry's name: short, since custom_metadata has little room. */
export function databaseUserKey({ kind, namespace, name, user }: DatabaseUserName): string {
  const text = JSON.stringify([kind, namespace, name, user]);
  return createHash('sha256').update(text).digest('hex').slice(0, 16);
}

/** None if they were noted with another version. */
export function readSeenSecrets(custom: CustomMetadata, version: number): ReadonlyMap<string, string> {
  const prefix = `v${version}|`;
  const noted = [...readEntries(custom, databasesKey)].filter(([, text]) => text.startsWith(prefix));
  return new Map(noted.map(([key, text]) => [key, text.slice(prefix.length)]));
}

export function seenSecretsPatch(
  custom: CustomMetadata,
  version: number,
  users: readonly (DatabaseUserName & { readonly before?: string | undefined })[],
): MetadataPatch {
  const noted = users.flatMap((each): readonly [string, string][] =>
    each.before === undefined ? [] : [[databaseUserKey(each), `v${version}|${each.before}`]],
  );
  return noted.length === 0 ? {} : entriesPatch(custom, databasesKey, new Map(noted));
}

/** Since when apps have one of two logins that take turns. */
export interface LoginRecord {
  /** As in `active`. Somebody else has switched if that says something else. */
  readonly key: string;
  readonly operation: string;
  /** ISO 8601 */
  readonly at: string;
  /** When Vault had set its password. */
  readonly lastRotation: string;
  /** Whether every app was seen to have it, so that nobody uses the other one. */
  readonly isProven: boolean;
}

const loginKey = 'chatelaine-login';

export function readLoginRecord(custom: CustomMetadata): LoginRecord | undefined {
  const [key, operation, at, lastRotation, proven] = (custom[loginKey] ?? '').split('|');
  if (key === undefined || operation === undefined || at === undefined || lastRotation === undefined)
    return undefined;
  return { key, operation, at, lastRotation, isProven: proven === 'proven' };
}

export function loginRecordPatch(record: LoginRecord): Record<string, string> {
  const { key, operation, at, lastRotation, isProven } = record;
  const text = [key, operation, at, lastRotation, ...(isProven ? ['proven'] : [])].join('|');
  return { [loginKey]: text };
}

/** Whose password is being changed while apps have the other login. It stays there if Vault never says that it is done. */
const changingKey = 'chatelaine-login-changing';

export function readChangingLogin(custom: CustomMetadata): string | undefined {
  return custom[changingKey];
}

export function changingLoginPatch(role: string | null): MetadataPatch {
  return { [changingKey]: role };
}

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

/**
 * The key pair that a property is half of, if any. If a pair's kind is not recognised, its suffixes aren't known
 * either, so its name matches with any suffix.
 */
export function findKeyPair(
  custom: CustomMetadata,
  property: PropertyName,
): { readonly kind: KeyPairKind | 'unknown kind'; readonly properties: readonly PropertyName[] } | undefined {
  for (const [name, text] of readList(custom, keyPairRecipeKey).map(splitEntry)) {
    const kind = keyPairKinds.find((each) => each === text);
    const base = PropertyName.safeParse(name);
    if (kind !== undefined && base.success) {
      const properties = keyPairNames(kind, base.data);
      if (properties.includes(property)) return { kind, properties };
    } else if (!base.success || property === name || property.startsWith(`${name}.`)) {
      return { kind: 'unknown kind', properties: [property] };
    }
  }
  return undefined;
}

/** `pairs` has the requested names; each pair's properties are named after that, with suffixes. */
export function keyPairsPatch(
  custom: CustomMetadata,
  pairs: ReadonlyMap<PropertyName, KeyPairKind>,
): MetadataPatch {
  return entriesPatch(
    custom,
    keyPairRecipeKey,
    new Map([...readEntries(custom, keyPairRecipeKey), ...pairs]),
  );
}

/** The recipe of the last generated value, so that a rotation keeps the format that readers expect. */
export function readRecipe(custom: CustomMetadata, property: PropertyName): Recipe | undefined {
  const stored = readEntries(custom, recipeKey).get(property) ?? '';
  const [kindText, lengthText, alphabetText, ...unknown] = stored.split(':');
  if (unknown.length > 0) return undefined;
  const kind = valueKinds.find((each) => each === kindText);
  const alphabet = alphabets.find((each) => each === alphabetText);
  const length = Number(lengthText);
  if (kind === undefined || alphabet === undefined || !Number.isInteger(length)) return undefined;
  const recipe: Recipe = { kind, length, alphabet };
  return length <= maxValueLength && recipeProblem(recipe) === undefined ? recipe : undefined;
}

/** Whether a recipe is stored that this release can't follow. */
export function hasUnreadableRecipe(custom: CustomMetadata, property: PropertyName): boolean {
  const isStored = readList(custom, recipeKey).some((item) => splitEntry(item)[0] === property);
  return isStored && readRecipe(custom, property) === undefined;
}

export function recipesPatch(
  custom: CustomMetadata,
  recipes: ReadonlyMap<PropertyName, Recipe>,
): MetadataPatch {
  const entries = new Map(readEntries(custom, recipeKey));
  for (const [property, { kind, length, alphabet }] of recipes)
    entries.set(property, `${kind}:${length}:${alphabet}`);
  return entriesPatch(custom, recipeKey, entries);
}
