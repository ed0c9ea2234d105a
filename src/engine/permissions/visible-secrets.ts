/** Finds secrets by name, among those that the actor has permission to use. */

import { say, suggest } from '../../core/cards/message.ts';
import { closestMatch } from '../../core/closest-match.ts';
import { adviceOf, amendError, ChatelaineError, errorBeforeChange, isKnownError } from '../../core/errors.ts';
import {
  formatPlainName,
  type LocatedName,
  locate,
  locateName,
  noFocus,
  qualifiedName,
} from '../../core/names/locate.ts';
import {
  type Actor,
  byName,
  formatObjectName,
  type KeyName,
  lowerCase,
  type ObjectName,
  QualifiedNamespace,
  ResourceName,
  VaultPath,
} from '../../core/names/names.ts';
import type { SecretRead, SecretSync, SyncedSecret } from '../../core/ports/secret-sync.ts';
import { credentialsPath, type DynamicRole, newUserPath, type StaticRole } from '../../core/ports/vault.ts';
import type { Workload, Workloads } from '../../core/ports/workloads.ts';
import { quote } from '../../core/sanitize.ts';
import { uniqueBy } from '../../core/unique-by.ts';
import type { Permission, Permissions } from './permissions.ts';
import { namesakesOf, oneSecretOf } from './same-name.ts';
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
   * Finds a secret by one of:
   * - `namespace/name`
   * - a name that is unique among the secrets that the actor may read
   * - its Vault path including the mount (`kv/media/jellyfin`)
   * - the name of the Kubernetes Secret that it creates, as shown in pods and events
   *
   * If the ExternalSecret reads several paths, `keys` selects among them. If that is ambiguous, `paths` has all
   * candidates, unless `path` names one of them. Throws no-such-secret, ambiguous-secret (with candidates),
   * not-permitted. The dispatcher resolves any other name that a user types (name-readings.ts).
   */
  find(target: string, permission: Permission, keys?: readonly KeyName[], path?: VaultPath): Secret;
  /** Like `find`, but checks the permission only for the namespace. The caller must check it for the path it uses. */
  identify(target: string, permission: Permission, keys?: readonly KeyName[]): Secret;
  /** All secrets that the actor may read, sorted by namespace and name. */
  all(namespace?: QualifiedNamespace): readonly SyncedSecret[];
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
  const visible = (): readonly SyncedSecret[] => findVisible(options);
  const identify: Secrets['identify'] = (target, permission, keys = []) => {
    const typed = typedName(target);
    const found = findInClusters(options, typed, permission, visible());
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
        ? visible()
        : visible().filter(
            (each) => each.namespace === namespace || locate(noFocus, each).namespace === namespace,
          ),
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

interface TypedName extends LocatedName {
  /** The name with its cluster. */
  readonly target: string;
  /** As the user typed it, which may be with a mount. */
  readonly word: string;
}

function typedName(target: string): TypedName {
  return { ...locateName(noFocus, target), target, word: target };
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
function findInClusters(
  options: SecretsOptions,
  typed: TypedName,
  permission: Permission,
  visible: readonly SyncedSecret[],
): SyncedSecret {
  const { secretSync, permissions, actor } = options;
  const { cluster } = typed;
  if (cluster !== undefined)
    return findByName(
      options,
      typed,
      permission,
      visible.filter((each) => locate(noFocus, each).cluster === cluster),
    );
  const found = findByName(options, typed, permission, visible);
  const isAllowed = ({ namespace }: SyncedSecret): boolean =>
    permissions.allows(actor, permission, { namespace });
  return oneSecretOf(namesakesOf(secretSync, found).filter(isAllowed)) ?? found;
}

function findByName(
  options: SecretsOptions,
  typed: TypedName,
  permission: Permission,
  visible: readonly SyncedSecret[],
): SyncedSecret {
  const prefix = `${options.mount}/`;
  const { cluster, name } = typed;
  if (!name.includes('/')) return findByShortName(typed, visible);
  if (!name.startsWith(prefix) || visible.some((each) => formatPlainName(each) === name))
    return findByFullName(options, typed, permission, visible);
  const path = name.slice(prefix.length);
  const readers = visible.filter((each) => pathsOf(each).some((read) => lowerCase(read) === path));
  const namedPath = readers.flatMap(pathsOf).find((read) => lowerCase(read) === path);
  // If several ExternalSecrets read the path, prefer the one with the same name as the path.
  const found = readers.find((each) => formatPlainName(each) === path) ?? onlyOne(typed, readers, namedPath);
  const withoutMount = { ...typedName(qualifiedName({ cluster, name: path })), word: typed.word };
  return found ?? findByName(options, withoutMount, permission, visible);
}

/** Returns the only match, or undefined if there is none. Throws ambiguous-secret if there are several. */
function onlyOne(
  { cluster, target }: TypedName,
  found: readonly SyncedSecret[],
  namedPath?: VaultPath,
): SyncedSecret | undefined {
  const candidates = [...new Set(found.map(formatPlainName))].map((name) => qualifiedName({ cluster, name }));
  if (candidates.length < 2) return found[0];
  throw errorBeforeChange({
    code: 'ambiguous-secret',
    activity: `looking for ${quote(target)}`,
    problem: `${candidates.length} secrets have that name (${candidates.join(', ')})`,
    next: 'Specify the namespace too.',
    candidates,
    namedPath,
    argument: 'target',
  });
}

function findByFullName(
  options: SecretsOptions,
  { cluster, name, target, word }: TypedName,
  permission: Permission,
  visible: readonly SyncedSecret[],
): SyncedSecret {
  const { actor, secretSync, permissions } = options;
  const objectName = parseFullName(target);
  if (objectName === undefined) throw invalidTarget(word);
  const makes = (each: SyncedSecret): boolean =>
    locate(noFocus, each).namespace === locate(noFocus, objectName).namespace &&
    each.targetSecret === objectName.name;
  try {
    // Check the permission first, so that the error doesn't reveal what is in the namespace.
    permissions.require(actor, permission, { namespace: objectName.namespace });
  } catch (error) {
    const isVisible = visible.some((each) => formatPlainName(each) === name || makes(each));
    if (isVisible || !isKnownError(error, 'not-permitted')) throw error;
    const next = say`To see your secrets, run ${suggest('secret list')}. ${adviceOf(error)}`;
    throw amendError(error, { ...miss(word), next });
  }
  const named = secretSync.externalSecret(objectName);
  // For a name without a cluster, consider only the ExternalSecrets in which the actor has this permission or `read`.
  // Threat: the name reveals what exists in a cluster that the actor's grants don't cover.
  const mayKnow = (each: ObjectName): boolean =>
    [permission, 'read' as const].some((may) =>
      permissions.allows(actor, may, { namespace: each.namespace }),
    );
  const found =
    (named && cluster === undefined ? namesakesOf(secretSync, named).find(mayKnow) : named) ??
    visible.find(makes);
  if (found !== undefined) return found;
  const owner = secretSync.secretOwners(objectName.namespace, objectName.name).find(mayKnow);
  if (owner !== undefined) throw notInMount(target, secretSync, owner);
  throw noSuchSecret(word, similarNames(options, objectName));
}

function parseFullName(target: string): ObjectName | undefined {
  const [first = '', second = '', ...more] = target.split('/');
  const namespace = QualifiedNamespace.safeParse(first);
  const name = ResourceName.safeParse(second);
  if (!namespace.success || !name.success || more.length > 0) return undefined;
  return { namespace: namespace.data, name: name.data };
}

export function describeMissingStore({
  kind,
  name,
}: {
  readonly kind: string;
  readonly name?: string;
}): string {
  return `names ${name ? `the ${kind} ${quote(name)}, which` : `a ${kind} that`} doesn’t exist`;
}

export const missingStoreAdvice = 'Correct the name and the kind in its secretStoreRef, or create the store';

/** Says why the ExternalSecret `owner` isn't among those of the mount. */
export function notInMount(target: string, secretSync: SecretSync, owner: ObjectName): ChatelaineError {
  const other = secretSync
    .otherExternalSecrets()
    .find((each) => formatObjectName(each) === formatObjectName(owner));
  const store = other?.store.name ? `${other.store.kind} ${quote(other.store.name)}` : undefined;
  const exact: Partial<Record<string, Pick<ChatelaineError, 'problem' | 'next'>>> = {
    'store-missing': {
      problem: `that ExternalSecret ${other && describeMissingStore(other.store)}`,
      next: `${missingStoreAdvice}.`,
    },
    'kv-v1': {
      problem: `that ExternalSecret’s ${store} uses KV v1, where a write replaces every key and keeps no old version`,
      next: 'Chatelaine requires KV v2. Move the secret to a KV v2 mount.',
    },
  };
  const words = exact[other?.reason ?? ''] ?? {
    problem: 'that ExternalSecret doesn’t read from a Vault mount that you can manage with Chatelaine',
    next: `${store ? `Check that the ${store} is the right store. ` : ''}Compare its store’s provider, URL, Vault namespace and mount with \`vault\` and \`vaults\` in the configuration.`,
  };
  return new ChatelaineError({
    code: 'no-such-secret',
    activity: `looking for ${quote(target)}`,
    state: 'Nothing was changed.',
    ...words,
  });
}

/** The same for a secret that is hidden and one that doesn't exist. */
function miss(word: string): Pick<ChatelaineError, 'problem' | 'unknownNames'> {
  return {
    problem: 'there is no secret with that name, or you don’t have access to it',
    unknownNames: { words: [word], form: 'secret' },
  };
}

function invalidTarget(target: string): ChatelaineError {
  return errorBeforeChange({
    code: 'bad-argument',
    activity: `looking for ${quote(target)}`,
    ...miss(target),
    // It may be the name of a Vault path.
    ...(!VaultPath.safeParse(target).success && { problem: `${quote(target)} is not a valid name` }),
    next: 'Specify a secret as `media/jellyfin`, or as `jellyfin` if the name is unique.',
  });
}

function noSuchSecret(target: string, similarNames: readonly string[]): ChatelaineError {
  const shown = similarNames.slice(0, 5).join(', ');
  return new ChatelaineError({
    code: 'no-such-secret',
    activity: `looking for ${quote(target)}`,
    ...miss(target),
    state: 'Nothing was changed.',
    next:
      similarNames.length === 0
        ? say`To see all secrets, run ${suggest('secret list')}.`
        : `Did you mean ${shown}?`,
    ...(similarNames.length === 0 ? {} : { candidates: similarNames }),
  });
}

/** Secrets of the same name in other namespaces, or else the most similar name. */
function similarNames(
  { secretSync, permissions, actor }: SecretsOptions,
  name: ObjectName,
): readonly string[] {
  const visible = secretSync.externalSecrets().filter((each) => canRead(permissions, actor, each));
  const same = visible.filter((each) => each.name === name.name).map(formatObjectName);
  return same.length > 0 ? same : closestMatches(formatObjectName(name), visible.map(formatObjectName));
}

function closestMatches(typed: string, names: readonly string[]): readonly string[] {
  const likely = closestMatch(typed, names);
  return likely === undefined ? [] : [likely];
}

function findByShortName(typed: TypedName, visible: readonly SyncedSecret[]): SyncedSecret {
  const { name, word } = typed;
  if (!ResourceName.safeParse(name).success) throw invalidTarget(word);
  const named = visible.filter((each) => each.name === name);
  const found = onlyOne(
    typed,
    named.length > 0 ? named : visible.filter((each) => each.targetSecret === name),
  );
  if (found === undefined) {
    const like = visible.filter((each) => each.name.includes(name)).map(formatObjectName);
    const likely = closestMatch(
      name,
      visible.map((each) => each.name),
    );
    const spelled = visible.filter((each) => each.name === likely).map(formatObjectName);
    throw noSuchSecret(word, like.length > 0 ? like.toSorted() : spelled.toSorted());
  }
  return found;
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
