/** Limits the report of a leak to the keys that the user named. */

import { mapConcurrently } from '../../../core/async/map-concurrently.ts';
import { closestMatch } from '../../../core/closest-match.ts';
import {
  adviceOf,
  amendError,
  type ChatelaineError,
  errorBeforeChange,
  fallBackOn,
} from '../../../core/errors.ts';
import { KeyName, Namespace, type VaultPath } from '../../../core/names/names.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import { credentialsPath } from '../../../core/ports/vault.ts';
import { listKeys } from '../../../core/text.ts';
import { isPasswordLike } from '../../../core/value-shapes.ts';
import type { RequestContext } from '../../../engine/operation.ts';
import { type FreezeScope, maxScopes } from '../../../engine/permissions/freeze-scope.ts';
import { maySupplyKey, namesKey } from '../../../engine/permissions/unsupported-paths.ts';
import { maySupply } from '../../../engine/permissions/visible-secrets.ts';
import { existingKeys } from '../../../keys/selection/existing.ts';
import { isHashOf } from '../../../keys/selection/hash-names.ts';
import { issuerEntriesAt, keysOfEntry, type WorkerPort } from '../../../keys/selection/issuer-entries.ts';
import { findVaultKeys } from '../../../keys/selection/key-names.ts';
import { findLeaves } from '../../../keys/selection/nested.ts';
import { type MountSelection, selectInMount } from '../batch/mount-selection.ts';
import { mountsToSearch } from '../batch/mounts.ts';
import { emptyScopeError, findWiderReadings, selectSecrets, type WiderReading } from '../batch/selection.ts';
import { findFormerKeys } from './former-keys.ts';
import { findUnmanagedValues } from './scope.ts';
import type { LeakedFiles } from './sops-files.ts';

export interface LeakScope {
  readonly scopes: readonly FreezeScope[];
  /** Undefined if everything in the scopes has leaked. */
  readonly keys?: readonly KeyName[] | undefined;
}

/**
 * Tells keys from scopes among the words after the first. A word is a key if the first scope has that key, and the
 * word selects nothing as a scope. Throws bad-argument if it is unclear which scope has the key.
 */
export async function separateKeys(
  context: RequestContext,
  { scopes, keys = [] }: LeakScope,
): Promise<LeakScope> {
  const [first, ...rest] = scopes;
  const unmatched: KeyName[] = [];
  for (const word of rest) {
    const name = KeyName.safeParse(word).data;
    if (name !== undefined && !(await mayBeScope(context, word))) unmatched.push(name);
  }
  const found =
    first === undefined || unmatched.length === 0 ? [] : await findInScope(context, first, unmatched);
  const remaining = scopes.filter((word, index) => index === 0 || !found.some((key: string) => key === word));
  if (found.length > 0 && remaining.length > 1)
    throw errorBeforeChange({
      code: 'bad-argument',
      activity: `selecting the secrets in ${first}`,
      problem: `it is unclear what has leaked, because ${listKeys(found)} is a key in ${first}, and ${listTyped(remaining.slice(1))} isn’t`,
      next: 'Check the spelling, and report each scope in a command of its own. To report the same key in several scopes, use --key.',
    });
  const all = [...new Set([...keys, ...found])];
  return { scopes: remaining, keys: all.length === 0 ? undefined : all };
}

async function mayBeScope(context: RequestContext, word: FreezeScope): Promise<boolean> {
  const { contexts, unreachable } = mountsToSearch(context, [word]);
  // A cluster that the bot can't search may have a namespace of that name.
  if (unreachable.length > 0 && Namespace.safeParse(word).success) return true;
  if (contexts.some((each) => selectSecrets(each, word).length > 0)) return true;
  return (await findUnmanagedValues(context, [word])).matched.size > 0;
}

async function findInScope(
  context: RequestContext,
  scope: FreezeScope,
  names: readonly KeyName[],
): Promise<readonly KeyName[]> {
  const { contexts } = mountsToSearch(context, [scope]);
  const all = await Promise.all(contexts.map((each) => limitToKeys(selectInMount(each, [scope]), names)));
  const inFiles = (await findUnmanagedValues(context, [scope], names)).files.matched.get(scope) ?? [];
  return names.filter((name) => inFiles.includes(name) || all.some(({ found }) => found.includes(name)));
}

/**
 * The keys among `existing` that the names stand for. An object has all its keys, and a credential both its parts.
 * A password includes its hash, because an app accepts the leaked password for as long as it has that hash.
 * A name that Vault doesn't have may be that of a key in a reader's Secret.
 */
export function resolveLeakedKeys(
  ports: WorkerPort,
  { path, readers }: { readonly path: VaultPath; readonly readers: readonly SyncedSecret[] },
  names: readonly KeyName[],
  existing: readonly KeyName[],
): readonly KeyName[] {
  const keysOf = (name: KeyName): readonly KeyName[] =>
    existing.filter((key) => key === name || key.startsWith(`${name}.`));
  const named = names.flatMap((name) =>
    keysOf(name).length > 0
      ? keysOf(name)
      : readers.flatMap((each) => findVaultKeys(each, name, path)).flatMap(keysOf),
  );
  const parts = named.length === 0 ? [] : issuerEntriesAt(ports, path, named).flatMap(keysOfEntry);
  return existing.filter(
    (key) => parts.includes(key) || named.some((name) => key === name || isHashOf(key, name)),
  );
}

export interface KeySelection extends MountSelection {
  /** The names that a path or a role has. */
  readonly found: readonly KeyName[];
  /** All keys of the paths that were searched. */
  readonly existing: readonly KeyName[];
}

const maxConcurrentReads = 8;

/** Leaves only the paths that have one of the keys, and the database roles of those names. */
export async function limitToKeys(
  selection: MountSelection,
  names: readonly KeyName[],
): Promise<KeySelection> {
  const { context, selected } = selection;
  const byPath = Map.groupBy(
    selected.flatMap(({ secret }) => secret.reads.map((read) => ({ secret, read }))),
    ({ read }) => read.path,
  );
  const placeOf = (path: VaultPath): Parameters<typeof resolveLeakedKeys>[1] => ({
    path,
    readers: [...new Set(byPath.get(path)?.map(({ secret }) => secret))],
  });
  const paths = await mapConcurrently([...selection.paths.keys()], maxConcurrentReads, async (path) => {
    const reads = byPath.get(path)?.map(({ read }) => read) ?? [];
    const place = placeOf(path);
    const listed = await listKeysOf(context, path);
    // A Secret may still have the value of a key that the newest version lacks.
    const read = reads.flatMap(({ property }) => KeyName.safeParse(property).data ?? []);
    const known = [...(listed ?? []), ...read];
    const isAbsent =
      listed && names.some((name) => resolveLeakedKeys(context, place, [name], known).length === 0);
    const former = isAbsent
      ? await findFormerKeys(context, path, true).catch(fallBackOn(['vault-missing', 'vault-denied'], []))
      : [];
    const existing = [...new Set([...known, ...former])];
    const has = names.filter((name) => resolveLeakedKeys(context, place, [name], existing).length > 0);
    const isFetched = (name: KeyName): boolean =>
      resolveLeakedKeys(context, place, [name], existing).some((key) =>
        reads.some((each) => maySupply(each, key)),
      );
    return { path, existing, has, fetched: has.filter(isFetched), isUnknown: listed === undefined };
  });
  // Of several paths with the same key, the user means those from which the secrets take it.
  const fetched = new Set(paths.flatMap((each) => each.fetched));
  const keys = new Map(
    paths.flatMap(({ path, existing, has, isUnknown, ...own }) => {
      const meant = has.filter((name) => own.fetched.includes(name) || !fetched.has(name));
      const all = isUnknown ? names : resolveLeakedKeys(context, placeOf(path), meant, existing);
      return all.length === 0 ? [] : [[path, all] as const];
    }),
  );
  const isNamed = ({ name }: { readonly name: string }): boolean => names.some((each) => each === name);
  const roles = selection.roles.filter(({ role }) => isNamed(role));
  const limited = selected.map(({ secret, ...rest }) => ({
    ...rest,
    unsupported: rest.unsupported.filter((each) => maySupplyKey(each, names)),
    secret: {
      ...secret,
      reads: secret.reads.filter(({ how }) => how !== 'find'),
      dynamicRoles: secret.dynamicRoles?.filter(isNamed),
    },
  }));
  const roleNames = new Set<string>([
    ...roles.map(({ role }) => role.name),
    ...limited.flatMap(({ secret }) => secret.dynamicRoles?.map(({ name }) => name) ?? []),
  ]);
  return {
    ...selection,
    selected: limited,
    paths: new Map([...selection.paths].filter(([path]) => keys.has(path))),
    roles,
    keys,
    existing: paths.flatMap(({ existing }) => existing),
    found: names.filter(
      (name) =>
        roleNames.has(name) ||
        paths.some(({ has }) => has.includes(name)) ||
        selected.some(({ unsupported }) => unsupported.some((each) => namesKey(each, [name]))),
    ),
  };
}

/** Undefined if the bot may not list them. The plan then says so. */
export async function listKeysOf(
  { vault, call }: RequestContext,
  path: VaultPath,
): Promise<readonly KeyName[] | undefined> {
  const tree = await existingKeys(vault, path, call).catch(fallBackOn(['vault-denied'], undefined));
  return tree && findLeaves(tree).names;
}

/**
 * Adds the full name of everything else that the scopes can mean, because a path that is left out stays leaked. The
 * preview's button has to repeat the scopes, so the plan only names those that don't fit into one command.
 */
export async function withEveryReading(
  context: RequestContext,
  { scopes, keys }: LeakScope,
): Promise<readonly FreezeScope[]> {
  const readings = keys ? await findWiderKeys(context, scopes, keys) : findWiderReadings(context, scopes);
  return [...new Set([...scopes, ...readings.map(({ name }) => name)])].slice(0, maxScopes);
}

/** Like `findWiderReadings`, but only for the paths and roles that have one of the keys. */
export async function findWiderKeys(
  context: RequestContext,
  scopes: readonly FreezeScope[],
  keys: readonly KeyName[],
): Promise<readonly WiderReading[]> {
  const readings = findWiderReadings(context, scopes);
  if (readings.length === 0) return [];
  const whole = [...scopes, ...readings.map(({ name }) => name)];
  const { contexts } = mountsToSearch(context, whole);
  const limited = await Promise.all(contexts.map((each) => limitToKeys(selectInMount(each, whole), keys)));
  const withKey = limited.flatMap(({ context: { vault }, paths, roles }) => [
    ...[...paths.keys()].map((path) => `${vault.mount}/${path}`),
    ...roles.map(({ role }) => credentialsPath(role)),
  ]);
  return readings
    .map(({ name, omitted }) => ({ name, omitted: omitted.filter((each) => withKey.includes(each)) }))
    .filter(({ omitted }) => omitted.length > 0);
}

/** Throws no-such-property unless each key is in a scope, and each scope has one of the keys. */
export function assertKeysFound(
  selections: readonly KeySelection[],
  { scopes, keys = [] }: LeakScope,
  inFiles: LeakedFiles['matched'],
): void {
  const known = [...selections.flatMap(({ found }) => found), ...[...inFiles.values()].flat()];
  const missing = keys.filter((key) => !known.includes(key));
  if (missing.length > 0) throw missingKeysError(scopes, missing, suggestKeys(missing, selections));
  const hasKey = (scope: FreezeScope, { context, paths, found }: KeySelection): boolean =>
    selectSecrets(context, scope).some(
      (each) =>
        each.paths.some((path) => paths.has(path)) ||
        each.unsupported.some((read) => namesKey(read, found)) ||
        [...each.roles, ...(each.secret.dynamicRoles ?? [])].some(({ name }) =>
          found.some((key: string) => key === name),
        ),
    );
  const empty = scopes.find(
    (scope) =>
      !selections.some((each) => hasKey(scope, each)) &&
      !keys.some((key) => inFiles.get(scope)?.includes(key)),
  );
  if (empty !== undefined) throw missingKeysError([empty], keys);
}

/** A wider reading of a scope may have the keys. */
function missingKeysError(scopes: readonly string[], keys: readonly KeyName[], hint = ''): ChatelaineError {
  const scope = scopes.join(', ');
  return errorBeforeChange({
    code: 'no-such-property',
    activity: `selecting the secrets in ${scope}`,
    problem: `Vault has no key named ${listTyped(keys)} for ${scope}`,
    next: `${hint}Check the key’s name, or leave out --key to report everything.`,
    unknownNames: { words: scopes, form: 'scope' },
  });
}

/** The error for a word after the first scope that is neither a scope nor a key. */
export async function unknownWordError(
  contexts: readonly RequestContext[],
  scope: FreezeScope,
  word: FreezeScope,
): Promise<ChatelaineError> {
  const error = emptyScopeError(word);
  const key = KeyName.safeParse(word).data;
  if (key === undefined) return error;
  const selections = await Promise.all(
    contexts.map((each) => limitToKeys(selectInMount(each, [scope]), [key])),
  );
  return amendError(error, {
    problem: `${error.problem}, and ${scope} has no key of that name in Vault`,
    next: suggestKeys([key], selections).trimEnd() || adviceOf(error),
    unknownNames: { words: [word, scope], form: 'scope' },
  });
}

/** Someone who reports a leak may type the value itself. */
function listTyped(words: readonly string[]): string {
  return listKeys(words.map((word) => (isPasswordLike(word) ? '(hidden)' : word)));
}

const maxListedKeys = 10;

/** Returns a sentence with a trailing space, or nothing if no keys are known. */
function suggestKeys(typed: readonly KeyName[], selections: readonly KeySelection[]): string {
  const all = [...new Set(selections.flatMap(({ existing }) => existing))];
  const similar = typed.flatMap((name) => closestMatch(name, all) ?? []);
  if (similar.length === typed.length) return `Did you mean ${listKeys(similar)}? `;
  const more = all.length > maxListedKeys ? ` and ${all.length - maxListedKeys} more` : '';
  return all.length === 0 ? '' : `Available keys: ${listKeys(all.slice(0, maxListedKeys))}${more}. `;
}
