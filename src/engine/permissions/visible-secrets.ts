/** Finds secrets by name, among those that the actor has permission to use. */

import { say, suggest } from '../../core/cards/message.ts';
import { ChatelaineError, errorBeforeChange } from '../../core/errors.ts';
import { formatPlainName, locate, locateName, noFocus, qualifiedName } from '../../core/names/locate.ts';
import {
  type Actor,
  byName,
  formatObjectName,
  type KeyName,
  lowerCase,
  type QualifiedNamespace,
  type VaultPath,
} from '../../core/names/names.ts';
import type { SecretRead, SecretSync, SyncedSecret } from '../../core/ports/secret-sync.ts';
import { credentialsPath, type DynamicRole, newUserPath, type StaticRole } from '../../core/ports/vault.ts';
import type { Workload, Workloads } from '../../core/ports/workloads.ts';
import { uniqueBy } from '../../core/unique-by.ts';
import { narrowByName } from './name-candidates.ts';
import { missingSecretError, parseFullName, sameNameError } from './name-errors.ts';
import type { Permission, Permissions } from './permissions.ts';
import { namesakesOf, oneSecretOf } from './same-name.ts';
import { matchName, type Nameable, type Spelling, secretFirst } from './secret-names.ts';
import { explainUnsupportedKeys } from './unsupported-paths.ts';

export interface SecretsOptions {
  readonly actor: Actor;
  readonly secretSync: SecretSync;
  readonly workloads: Workloads;
  readonly permissions: Permissions;
  readonly mount: string;
}

/**
 * Looks up secrets in the caches by the names that users type. Returns only those that the actor has permission for.
 */
export interface Secrets {
  /**
   * Finds a secret by a name in the order `secretFirst`. The dispatcher resolves any other name that a user types.
   *
   * If the ExternalSecret reads several paths, `keys` selects among them. If that is ambiguous, `paths` has all
   * candidates, unless `path` names one of them. Throws no-such-secret, ambiguous-secret (with candidates),
   * not-permitted.
   */
  find(target: string, permission: Permission, keys?: readonly KeyName[], path?: VaultPath): Secret;
  /** Like `find`, but checks the permission only for the namespace. The caller must check it for the path it uses. */
  identify(target: string, permission: Permission, keys?: readonly KeyName[]): Secret;
  /** All secrets that the actor may read, sorted by namespace and name. */
  all(namespace?: QualifiedNamespace): readonly SyncedSecret[];
  /** The part of `all` that a word in lower case may mean. It can include other secrets too. */
  candidatesFor(word: string, spellings: readonly Spelling[]): readonly SyncedSecret[];
  /** The workloads that use the Kubernetes Secrets of these ExternalSecrets. */
  consumersOf(readers: readonly SyncedSecret[]): readonly Consumer[];
}

/** A secret as users think of it: everything that one ExternalSecret reads from Vault. */
export interface Secret {
  /** The name including the namespace: `media/jellyfin`. */
  readonly name: string;
  readonly target: SyncedSecret;
  /** The Vault paths that the ExternalSecret reads; usually one. */
  readonly paths: readonly VaultPath[];
  /** The path that the user typed instead of a name, if the ExternalSecret reads several. */
  readonly namedPath?: VaultPath | undefined;
  /** The Vault static roles whose database passwords it reads. */
  readonly staticRoles: readonly StaticRole[];
  /** The Vault dynamic roles that create a new database user each time it syncs. */
  readonly dynamicRoles: readonly DynamicRole[];
  /** The location in Vault, for display: `kv/media/jellyfin`. */
  readonly where: string;
  /** Every ExternalSecret that reads these paths, including the target. */
  readonly readers: readonly SyncedSecret[];
}

/** A workload, and the ExternalSecret whose Secret it uses. */
export interface Consumer {
  readonly workload: Workload;
  readonly reader: SyncedSecret;
}

/** Like `secretsVisibleTo`, but takes its options from the ports and permissions of one Vault mount. */
export function secretsIn(
  view: Omit<SecretsOptions, 'actor' | 'mount'> & { readonly vault: { readonly mount: string } },
  actor: Actor,
): Secrets {
  const { secretSync, workloads, permissions, vault } = view;
  return secretsVisibleTo({ actor, secretSync, workloads, permissions, mount: vault.mount });
}

export function secretsVisibleTo(options: SecretsOptions): Secrets {
  const { actor, workloads, permissions } = options;
  const identify: Secrets['identify'] = (target, permission, keys = []) => {
    const typed = locateName(noFocus, target);
    const found = findInClusters(options, target, permission);
    permissions.require(actor, permission, { namespace: found.namespace });
    // The name includes a cluster only if the user typed one. It appears in suggested commands, which must apply to
    // the same clusters as the user's command.
    const name = typed.cluster === undefined ? formatPlainName(found) : formatObjectName(found);
    const secret = { ...secretOf(options, found, choosePaths(found, keys, options.mount)), name };
    const all = pathsOf(found);
    if (all.length < 2 || target === secret.name) return secret;
    return {
      ...secret,
      namedPath: all.find((path) => `${options.mount}/${lowerCase(path)}` === typed.name),
    };
  };
  return {
    all: (namespace) =>
      namespace === undefined
        ? findVisible(options)
        : findVisible(options).filter(
            (each) => each.namespace === namespace || locate(noFocus, each).namespace === namespace,
          ),
    candidatesFor: (word, spellings) => findCandidates(options, word, spellings),
    identify,
    find(target, permission, keys, only) {
      const secret = identify(target, permission, keys);
      const found = secret.target;
      const isNarrowed = only !== undefined && secret.paths.includes(only);
      const paths = isNarrowed ? [only] : secret.paths;
      for (const path of paths) permissions.require(actor, permission, { namespace: found.namespace, path });
      // To change a secret that reads both KV paths and database roles, permission for its paths is enough here. The
      // permission for each path or role is checked again before it is changed.
      const roles = permission === 'read' || paths.length === 0 ? (found.staticRoles ?? []) : [];
      for (const role of roles) permissions.require(actor, permission, { namespace: found.namespace, role });
      return isNarrowed ? { ...secretOf(options, found, paths), name: secret.name } : secret;
    },
    consumersOf: (readers) => readers.flatMap((reader) => consumersOf(workloads, reader)),
  };
}

interface VisibleByActor {
  /** The cached list that the results were filtered from. */
  readonly all: readonly SyncedSecret[];
  readonly byActor: Map<string, readonly SyncedSecret[]>;
}

/**
 * Caches the last results. Otherwise each listing, and each keystroke in a select menu, could check ten thousand
 * secrets.
 */
const lastVisible = new WeakMap<Permissions, VisibleByActor>();

/**
 * Returns the secrets that the actor may read, sorted. The result depends only on the grants and the secrets, so it
 * is cached.
 */
function findVisible({ actor, secretSync, permissions }: SecretsOptions): readonly SyncedSecret[] {
  const all = secretSync.externalSecrets();
  const last = lastVisible.get(permissions);
  const { byActor } = last?.all === all ? last : { byActor: new Map<string, readonly SyncedSecret[]>() };
  lastVisible.set(permissions, { all, byActor });
  const key = `${actor.surface}/${actor.id}`;
  const visible =
    byActor.get(key) ?? all.filter((each) => canRead(permissions, actor, each)).toSorted(byName);
  byActor.set(key, visible);
  return visible;
}

function findCandidates(
  options: SecretsOptions,
  word: string,
  spellings: readonly Spelling[],
): readonly SyncedSecret[] {
  const { actor, secretSync, workloads, permissions } = options;
  const all = secretSync.externalSecrets();
  const candidates = narrowByName(workloads, all, word, spellings);
  return candidates === all
    ? findVisible(options)
    : candidates.filter((each) => canRead(permissions, actor, each)).toSorted(byName);
}

/**
 * Whether the actor may read every path of the secret. For each path, a single grant must cover both the namespace
 * and the path: the namespace of one grant can't be combined with the paths of another.
 */
function canRead(permissions: Permissions, actor: Actor, secret: SyncedSecret): boolean {
  const { namespace } = secret;
  const paths = pathsOf(secret);
  if (paths.length === 0) return permissions.allows(actor, 'read', { namespace });
  return paths.every((path) => permissions.allows(actor, 'read', { namespace, path }));
}

/**
 * Returns every path that an ExternalSecret names. `dataFrom.find` entries are left out, because they name only a
 * prefix.
 */
export function pathsOf(secret: SyncedSecret): readonly VaultPath[] {
  // A list calls this for ten thousand secrets, nearly all with one path: a Set for each would be slow.
  const paths: VaultPath[] = [];
  for (const read of secret.reads) {
    if (read.how !== 'find' && !paths.includes(read.path)) paths.push(read.path);
  }
  return paths;
}

/**
 * Finds the ExternalSecret that a typed name refers to. A name without a cluster refers to the ExternalSecrets of
 * that name in all clusters where the actor has the permission. If they read different values, this throws
 * ambiguous-secret.
 */
function findInClusters(options: SecretsOptions, target: string, permission: Permission): SyncedSecret {
  const { secretSync, permissions, actor } = options;
  const found = findByFullName(options, target, permission) ?? findByName(options, target, permission);
  if (locateName(noFocus, target).cluster !== undefined) return found;
  const isAllowed = ({ namespace }: SyncedSecret): boolean =>
    permissions.allows(actor, permission, { namespace });
  return oneSecretOf(namesakesOf(secretSync, found).filter(isAllowed)) ?? found;
}

/** Stored names are full names, so this needs no search. It also finds a secret that the actor may change, but not read. */
function findByFullName(
  { actor, secretSync, permissions }: SecretsOptions,
  target: string,
  permission: Permission,
): SyncedSecret | undefined {
  const objectName = parseFullName(target);
  const named = objectName && secretSync.externalSecret(objectName);
  if (named === undefined) return undefined;
  // Threat: the name reveals what exists in a namespace or a cluster that the actor's grants don't cover.
  return (locateName(noFocus, target).cluster === undefined ? namesakesOf(secretSync, named) : [named]).find(
    (each) =>
      permissions.allows(actor, permission, { namespace: each.namespace }) ||
      canRead(permissions, actor, each),
  );
}

function findByName(options: SecretsOptions, target: string, permission: Permission): SyncedSecret {
  const { cluster, name } = locateName(noFocus, target);
  const isInCluster = (each: SyncedSecret): boolean =>
    cluster === undefined || locate(noFocus, each).cluster === cluster;
  const matches = matchName(
    findCandidates(options, name, secretFirst.flat())
      .filter(isInCluster)
      .map((each) => nameableOf(options, each)),
    name,
    secretFirst,
  );
  // If several ExternalSecrets read the path, prefer the one with the same name as the path.
  const namesake = matches.find(({ of, path }) => path && formatPlainName(of.secret) === lowerCase(path));
  const [first] = matches;
  if (first === undefined) {
    const visible = findVisible(options).filter(isInCluster);
    throw missingSecretError({ ...options, visible }, target, permission);
  }
  const names = new Set(
    matches.map(({ of }) => qualifiedName({ cluster, name: formatPlainName(of.secret) })),
  );
  if (namesake === undefined && names.size > 1) throw sameNameError(target, [...names], first.path);
  return (namesake ?? first).of.secret;
}

export function nameableOf(
  { workloads, mount }: Pick<SecretsOptions, 'workloads' | 'mount'>,
  secret: SyncedSecret,
): Nameable & { readonly secret: SyncedSecret } {
  return {
    secret,
    mount,
    paths: () => pathsOf(secret),
    workloads: () => workloads.workloadsUsing(secret.namespace, secret.targetSecret),
  };
}

/**
 * Returns the secret's paths that may have all these keys. Returns all of its paths if no keys are given,
 * or if no single path has them all.
 */
function choosePaths(secret: SyncedSecret, keys: readonly KeyName[], mount: string): readonly VaultPath[] {
  const paths = pathsOf(secret);
  if (paths.length === 0 && secret.staticRoles === undefined && secret.dynamicRoles === undefined) {
    throw new ChatelaineError({
      code: 'no-such-secret',
      activity: `looking for ${formatObjectName(secret)}`,
      problem: `the ExternalSecret doesn’t refer to any path in the Vault mount “${mount}”`,
      state: 'Nothing was changed.',
      next: 'This ExternalSecret either uses `dataFrom.find` or reads from another store. Choose one that refers to a specific Vault path.',
      ...(explainUnsupportedKeys(secret, mount, keys) ?? explainUnsupportedKeys(secret, mount, [])),
    });
  }
  if (keys.length === 0 || paths.length === 1) return paths;
  const holding = paths.filter((path) =>
    keys.every((key) => secret.reads.some((read) => read.path === path && maySupply(read, key))),
  );
  return holding.length === 0 ? paths : holding;
}

/** Whether this entry of an ExternalSecret would fetch the key, provided that the entry's path has it. */
export function maySupply(read: SecretRead, key: KeyName): boolean {
  if (read.property === undefined) return read.how !== 'find';
  return read.property === key || key.startsWith(`${read.property}.`);
}

function secretOf(
  { secretSync, mount }: SecretsOptions,
  target: SyncedSecret,
  paths: readonly VaultPath[],
): Secret {
  const { staticRoles = [], dynamicRoles = [] } = target;
  const found = [
    ...paths.flatMap((path) => secretSync.readersOf(path)),
    ...staticRoles.flatMap((role) => secretSync.readersOfRole(role)),
    // A dynamic role creates separate database users for each ExternalSecret. So a change affects only the target, and
    // not the other ExternalSecrets that use the same role.
    ...(dynamicRoles.length > 0 ? [target] : []),
  ];
  const byCluster = Map.groupBy(uniqueBy(found, formatObjectName), (each) => locate(noFocus, each).cluster);
  return {
    name: formatObjectName(target),
    target,
    paths,
    staticRoles,
    dynamicRoles,
    where: [
      ...paths.map((path) => `${mount}/${path}`),
      ...staticRoles.map(credentialsPath),
      ...dynamicRoles.map(newUserPath),
    ].join(', '),
    // Sort by name only within each cluster, to keep the rollout order in which `secretSync` lists the clusters.
    readers: [...byCluster.values()].flatMap((group) => group.toSorted(byName)),
  };
}

function consumersOf(workloads: Workloads, reader: SyncedSecret): readonly Consumer[] {
  return workloads
    .workloadsUsing(reader.namespace, reader.targetSecret)
    .map((workload) => ({ workload, reader }));
}

/** Throws ambiguous-secret if the secret reads several paths and the keys didn't decide. */
export function singlePath(secret: Secret, mount: string): VaultPath {
  const [path] = secret.paths;
  if (path !== undefined && secret.paths.length === 1) return path;
  if (path === undefined) {
    throw errorBeforeChange({
      code: 'bad-argument',
      activity: `looking for ${secret.name}`,
      problem: `${secret.staticRoles.length > 0 ? 'Vault manages this database password' : 'Vault generates these credentials'}, so there is no stored value to change`,
      next: say`To get ${secret.staticRoles.length > 0 ? 'a new password' : 'new credentials'}, run ${suggest('secret rotate', { target: secret.name })}`,
    });
  }
  const keysIn = (each: VaultPath): readonly string[] =>
    secret.target.reads.filter((read) => read.path === each).flatMap((read) => read.property ?? []);
  const described = secret.paths.map((each) => {
    const names = keysIn(each);
    return `${mount}/${each}${names.length === 0 ? '' : ` (${names.join(', ')})`}`;
  });
  throw errorBeforeChange({
    code: 'ambiguous-secret',
    activity: `looking for ${secret.name}`,
    problem: `this secret reads from ${secret.paths.length} Vault paths: ${described.join(', ')}`,
    next: 'Specify which key you want to change.',
    candidates: [...new Set(secret.paths.flatMap(keysIn))],
    argument: 'properties',
  });
}
