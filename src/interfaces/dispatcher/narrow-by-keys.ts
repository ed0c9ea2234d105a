/** Uses the keys that a command names to choose among the secrets that its name can mean. */

import { formatPlainName } from '../../core/names/locate.ts';
import { KeyName } from '../../core/names/names.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import { maySupply } from '../../engine/permissions/visible-secrets.ts';
import { findVaultKeys } from '../../keys/selection/key-names.ts';
import type { RawArguments } from './arguments/raw.ts';

/** A secret that a name means, with the path if the name is that of a path. */
interface SecretMatch {
  readonly of: { readonly secret: SyncedSecret; readonly view?: unknown };
  readonly path?: string | undefined;
}

export function typedKeys(rawArgs: RawArguments): readonly KeyName[] {
  return [rawArgs['properties'] ?? []].flat().flatMap((key) => KeyName.safeParse(key).data ?? []);
}

/** Whether the keys spare the user a choice among several secrets, or a part of it. */
export function helpsToChoose(matches: readonly SecretMatch[], keys: readonly KeyName[]): boolean {
  const left = narrowByKeys(matches, keys);
  const all = countSecrets(matches);
  return all > 1 && (countSecrets(left) < all || shareValues(left, keys));
}

/** The keys in Vault from which the secret may get this one, each with its path. */
function sourcesOf({ secret }: SecretMatch['of'], name: KeyName): readonly { path: string; key: KeyName }[] {
  return [name, ...findVaultKeys(secret, name)].flatMap((key) =>
    secret.reads.flatMap((read) => (maySupply(read, key) ? { path: read.path, key } : [])),
  );
}

/** A database role is named like a key, and the bot can't tell what a search or an unsupported entry reads. */
function mayComeFromElsewhere({ secret }: SecretMatch['of'], key: string): boolean {
  const { reads, staticRoles = [], dynamicRoles = [], unsupportedReads = [] } = secret;
  return (
    [...staticRoles, ...dynamicRoles].some(({ name }) => name === key) ||
    reads.some(({ how }) => how === 'find') ||
    unsupportedReads.length > 0
  );
}

/** Leaves out the secrets that can't have all the keys, unless none can. */
export function narrowByKeys<Match extends SecretMatch>(
  matches: readonly Match[],
  keys: readonly KeyName[],
): readonly Match[] {
  const mayHave = ({ of, path }: SecretMatch, key: KeyName): boolean => {
    const paths = sourcesOf(of, key).map((source) => source.path);
    return path === undefined ? paths.length > 0 || mayComeFromElsewhere(of, key) : paths.includes(path);
  };
  const left = matches.filter((each) => keys.every((key) => mayHave(each, key)));
  return left.length > 0 ? left : matches;
}

/**
 * Whether each key is the same value in all the secrets, so that it makes no difference which one is chosen. If the
 * name is that of a path, the value must be in that path.
 */
export function shareValues(matches: readonly SecretMatch[], keys: readonly KeyName[]): boolean {
  const isOneValue = (name: KeyName): boolean => {
    const sources = matches.flatMap(({ of }) => sourcesOf(of, name));
    return (
      new Set(sources.map(({ path, key }) => `${path} ${key}`)).size === 1 &&
      matches.every(({ of, path }) => sourcesOf(of, name).some((each) => each.path === (path ?? each.path)))
    );
  };
  return keys.length > 0 && new Set(matches.map(({ of }) => of.view)).size === 1 && keys.every(isOneValue);
}

function countSecrets(matches: readonly SecretMatch[]): number {
  return new Set(matches.map(({ of }) => formatPlainName(of.secret))).size;
}
