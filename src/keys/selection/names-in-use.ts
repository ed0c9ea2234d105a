/** Finds the names under which apps see a key, and what they reveal about it. */

import type { KeyName, VaultPath } from '../../core/names/names.ts';
import type { SecretRead, SyncedSecret } from '../../core/ports/secret-sync.ts';
import type { Workload } from '../../core/ports/workloads.ts';
import {
  type FirstStartApp,
  findFirstStartApp,
  isPlainAdminPassword,
} from '../../core/products/first-start.ts';
import type { Ports } from '../../engine/operation.ts';
import { looksLikePasswordHash } from './hash-names.ts';

export interface UsagePorts {
  readonly secretSync: Pick<Ports['secretSync'], 'readersOf'>;
  readonly workloads: Pick<Ports['workloads'], 'workloadsUsing'>;
}

export interface KeyInUse {
  readonly key: KeyName;
  /** Its names in Vault and in Secrets. */
  readonly names: readonly string[];
  /** Those of `names` under which the value itself is stored, and not something that a template computes from it. */
  readonly namesOfValue: readonly string[];
  /** The keys of Secrets that a template computes from the value. */
  readonly derivedNames: readonly string[];
  /** The keys of Secrets, and the variables, that have other text around the value. */
  readonly enclosingNames: readonly string[];
  readonly isHash: boolean;
  /** The variables that get the value in pods, if their names say what it is. */
  readonly variables: readonly string[];
  /** The keys that ExternalSecrets read from the same path. */
  readonly otherKeys: readonly string[];
  /** The workloads of the path's Secrets. */
  readonly workloads: readonly Workload[];
}

/** Argo CD keeps bcrypt hashes under these names. */
const argoPassword = /^(?:admin|accounts\..+)\.password$/;

export function findNamesInUse(
  ports: UsagePorts,
  path: VaultPath,
  keys: readonly KeyName[],
): readonly KeyInUse[] {
  return findNamesInSecrets(ports.workloads, { path, secrets: ports.secretSync.readersOf(path) }, keys);
}

/** A Secret that gets keys from a path. */
interface FilledSecret extends Pick<SyncedSecret, 'namespace' | 'targetSecret' | 'renamedInTemplate'> {
  readonly reads: readonly (Pick<SecretRead, 'property' | 'prefix' | 'secretKey'> & {
    readonly path: string;
  })[];
}

/** Like `findNamesInUse`, for keys that needn't be in Vault. */
export function findNamesInSecrets(
  users: UsagePorts['workloads'],
  { path, secrets: readers }: { readonly path: string; readonly secrets: readonly FilledSecret[] },
  keys: readonly KeyName[],
): readonly KeyInUse[] {
  const reads = readers.flatMap((reader) => reader.reads).filter((read) => read.path === path);
  const renames = readers.flatMap((reader) => reader.renamedInTemplate ?? []);
  const workloads = readers.flatMap(({ namespace, targetSecret }) =>
    users.workloadsUsing(namespace, targetSecret),
  );
  const inPods = workloads.flatMap(({ knownVariables = [] }) => knownVariables);
  const variablesFor = (names: readonly string[]): readonly string[] =>
    inPods.flatMap((each) => (names.includes(each.key) ? each.name : []));
  const otherKeys = [...new Set(reads.flatMap(({ property }) => property ?? []))];
  const isForArgo = readers.some(({ targetSecret }) => targetSecret === 'argocd-secret');
  const prefixes = reads.flatMap(({ prefix }) => prefix || []);
  const readsOf = Map.groupBy(reads, ({ property }) => property);
  return keys.map((key) => {
    const secretKeys = (readsOf.get(key) ?? []).flatMap(({ secretKey }) => secretKey ?? []);
    // An app sees `laravel.APP_KEY` as `APP_KEY`, whether it extracts the object or parses it.
    const innermost = key.slice(key.lastIndexOf('.') + 1);
    const inputs = [key, innermost, ...secretKeys, ...prefixes.map((prefix) => prefix + key)];
    const renamed = renames.filter(({ from }) => inputs.includes(from));
    const inSecrets = [...secretKeys, ...renamed.map(({ to }) => to)];
    const isAlways = (form: 'isDerived' | 'isEmbedded') => (name: string) => {
      const sources = renamed.filter(({ to }) => to === name);
      return sources.length > 0 && sources.every((each) => each[form]);
    };
    const isDerived = isAlways('isDerived');
    const enclosing = inSecrets.filter(isAlways('isEmbedded'));
    const names = [key, innermost, ...inSecrets];
    const namesOfValue = [key, innermost, ...inSecrets.filter((name) => !isDerived(name))];
    const isArgoHash = isForArgo && names.some((name) => argoPassword.test(name) && !isDerived(name));
    return {
      key,
      names,
      variables: variablesFor(names),
      enclosingNames: [...enclosing, ...variablesFor(enclosing)],
      namesOfValue,
      derivedNames: inSecrets.filter(isDerived),
      isHash: isArgoHash || namesOfValue.some(looksLikePasswordHash),
      otherKeys,
      workloads,
    };
  });
}

export function findFirstStartKeys(
  ports: UsagePorts,
  path: VaultPath,
  keys: readonly KeyName[],
): readonly (FirstStartApp & { readonly key: KeyName })[] {
  return findNamesInUse(ports, path, keys).flatMap((use) => {
    const app = firstStartAppOf(use);
    return app === undefined ? [] : { ...app, key: use.key };
  });
}

export function firstStartAppOf({ names, variables, workloads }: KeyInUse): FirstStartApp | undefined {
  // None of these apps reads a variable with so plain a name, so it may be a script's that sets the password.
  return findFirstStartApp(
    [...names, ...variables.filter((each) => !isPlainAdminPassword(each))],
    workloads.flatMap(({ images = [] }) => images),
  );
}
