import { ChatelaineError } from '../core/errors.ts';
import { say, suggest } from '../core/message.ts';
import type { Actor, ObjectName, PropertyName, VaultPath } from '../core/names.ts';
import { formatObjectName, lowerCase, Namespace, ResourceName } from '../core/names.ts';
import { closestMatch, quote } from '../core/text.ts';
import type { SecretSync, SyncedSecret } from '../ports/secret-sync.ts';
import type { DynamicRole, StaticRole } from '../ports/vault.ts';
import { credentialsPath, newUserPath } from '../ports/vault.ts';
import type { Workload, Workloads } from '../ports/workloads.ts';
import type { Permission, Permissions } from './permissions.ts';

export interface SecretsOptions {
  readonly actor: Actor;
  readonly secretSync: SecretSync;
  readonly workloads: Workloads;
  readonly permissions: Permissions;
  readonly mount: string;
}

/** Finds secrets by what people type, in the caches, and returns only those that the actor has a right to. */
export interface Secrets {
  /**
   * Finds a secret by `namespace/name`, by a name that is unique among those the actor may see, by its path in Vault with
   * the mount (`kv/media/jellyfin`), or by the name of the Secret that it makes, as pods and events have it. Properties
   * decide between several paths of one ExternalSecret; if they can't, `paths` has all of them.
   * Throws no-such-secret, ambiguous-secret (with candidates), not-permitted.
   */
  find(target: string, permission: Permission, properties?: readonly PropertyName[]): Secret;
  /** All secrets that the actor may read, sorted by namespace and name. */
  all(namespace?: Namespace): readonly SyncedSecret[];
  /** Workloads that use the Secrets of these readers. */
  consumersOf(readers: readonly SyncedSecret[]): readonly Consumer[];
}

/** What people mean by a secret: what one ExternalSecret reads from Vault. */
export interface Secret {
  /** Always with its namespace: `media/jellyfin`. */
  readonly name: string;
  readonly target: SyncedSecret;
  /** The paths that it names; usually one. */
  readonly paths: readonly VaultPath[];
  /** Whose passwords it reads, that Vault itself sets in a database. */
  readonly staticRoles: readonly StaticRole[];
  /** For whom each of its reads makes another user. */
  readonly dynamicRoles: readonly DynamicRole[];
  /** `kv/media/jellyfin`, for people. */
  readonly where: string;
  /** Every ExternalSecret in this cluster that reads these paths, including the target. */
  readonly readers: readonly SyncedSecret[];
}

/** A workload, and the ExternalSecret whose Secret it uses. */
export interface Consumer {
  readonly workload: Workload;
  readonly reader: SyncedSecret;
}

export function secretsVisibleTo(options: SecretsOptions): Secrets {
  const { actor, workloads, permissions } = options;
  const visible = (): readonly SyncedSecret[] => findVisible(options);
  return {
    all: (namespace) =>
      namespace === undefined ? visible() : visible().filter((each) => each.namespace === namespace),
    find(target, permission, properties = []) {
      const found = findByName(options, target, permission, visible());
      permissions.require(actor, permission, { namespace: found.namespace });
      const paths = choosePaths(found, properties, options.mount);
      for (const path of paths) permissions.require(actor, permission, { namespace: found.namespace, path });
      // Of several things that a secret has, the right to change one is enough; each is checked again.
      const roles = permission === 'read' || paths.length === 0 ? (found.staticRoles ?? []) : [];
      for (const role of roles) permissions.require(actor, permission, { namespace: found.namespace, role });
      return secretOf(options, found, paths);
    },
    consumersOf: (readers) => readers.flatMap((reader) => consumersOf(workloads, reader)),
  };
}

interface VisibleByActor {
  /** The cached list that they were chosen from. */
  readonly all: readonly SyncedSecret[];
  readonly byActor: Map<string, readonly SyncedSecret[]>;
}

/** The last results: a list, or a menu of names while typing, would check ten thousand secrets each time. */
const lastVisible = new WeakMap<Permissions, VisibleByActor>();

/** All that the actor may read, sorted. This can be cached: it depends only on the grants and the secrets. */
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

/** One grant has to cover both: the namespace of one and the paths of another don't add up to a right. */
function canRead(permissions: Permissions, actor: Actor, secret: SyncedSecret): boolean {
  const { namespace } = secret;
  const paths = pathsOf(secret);
  if (paths.length === 0) return permissions.allows(actor, 'read', { namespace });
  return paths.every((path) => permissions.allows(actor, 'read', { namespace, path }));
}

/** Every path that an ExternalSecret names. A `find` names only a prefix, so it doesn't count. */
export function pathsOf(secret: SyncedSecret): readonly VaultPath[] {
  // A list calls this for ten thousand secrets, nearly all with one path: a Set for each would be slow.
  const paths: VaultPath[] = [];
  for (const read of secret.reads) {
    if (read.how !== 'find' && !paths.includes(read.path)) paths.push(read.path);
  }
  return paths;
}

function byName(a: SyncedSecret, b: SyncedSecret): number {
  return compare(a.namespace, b.namespace) || compare(a.name, b.name);
}

/** By code units: names are ASCII, and localeCompare is many times slower for thousands of them. */
function compare(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}

function findByName(
  options: SecretsOptions,
  target: string,
  permission: Permission,
  visible: readonly SyncedSecret[],
): SyncedSecret {
  const prefix = `${options.mount}/`;
  if (!target.includes('/')) return findByShortName(target, visible);
  if (!target.startsWith(prefix) || visible.some((each) => formatObjectName(each) === target))
    return findByFullName(options, target, permission, visible);
  const path = target.slice(prefix.length);
  const readers = visible.filter((each) => pathsOf(each).some((read) => lowerCase(read) === path));
  // Several may read it. The one that is named like the path is meant.
  const found = readers.find((each) => formatObjectName(each) === path) ?? onlyOne(target, readers);
  return found ?? findByName(options, path, permission, visible);
}

/** Undefined if there is none. Throws ambiguous-secret. */
function onlyOne(target: string, found: readonly SyncedSecret[]): SyncedSecret | undefined {
  if (found.length < 2) return found[0];
  const candidates = found.map(formatObjectName);
  throw new ChatelaineError({
    code: 'ambiguous-secret',
    doing: `looking for ${quote(target)}`,
    wrong: `${found.length} secrets have that name: ${candidates.join(', ')}`,
    state: 'Nothing changed.',
    next: 'Say which, with its namespace.',
    candidates,
  });
}

function findByFullName(
  { actor, secretSync, permissions }: SecretsOptions,
  target: string,
  permission: Permission,
  visible: readonly SyncedSecret[],
): SyncedSecret {
  const [first = '', second = '', ...more] = target.split('/');
  const namespace = Namespace.safeParse(first);
  const name = ResourceName.safeParse(second);
  if (!namespace.success || !name.success || more.length > 0) throw invalidTarget(target);
  // The right is checked first: without it nobody learns what is in the namespace.
  permissions.require(actor, permission, { namespace: namespace.data });
  const objectName = { namespace: namespace.data, name: name.data };
  const makes = (each: SyncedSecret): boolean =>
    each.namespace === objectName.namespace && each.targetSecret === objectName.name;
  const found = secretSync.externalSecret(objectName) ?? visible.find(makes);
  if (found === undefined)
    throw noSuchSecret(target, similarNames(secretSync, permissions, actor, objectName));
  return found;
}

function invalidTarget(target: string): ChatelaineError {
  return new ChatelaineError({
    code: 'bad-argument',
    doing: `looking for ${quote(target)}`,
    wrong: `${quote(target)} is not a valid name`,
    state: 'Nothing changed.',
    next: 'Name a secret as `media/jellyfin`, or as `jellyfin` if there is only one.',
  });
}

function noSuchSecret(target: string, similarNames: readonly string[]): ChatelaineError {
  const shown = similarNames.slice(0, 5).join(', ');
  return new ChatelaineError({
    code: 'no-such-secret',
    doing: `looking for ${quote(target)}`,
    wrong: 'there is no secret of that name, or you don’t have access to it',
    state: 'Nothing changed.',
    next:
      similarNames.length === 0
        ? say`${suggest('/secret list')} shows what there is.`
        : `Did you mean ${shown}?`,
    ...(similarNames.length === 0 ? {} : { candidates: similarNames }),
  });
}

/** Secrets of the same name in other namespaces, or else the most similar name. */
function similarNames(
  secretSync: SecretSync,
  permissions: Permissions,
  actor: Actor,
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

function findByShortName(target: string, visible: readonly SyncedSecret[]): SyncedSecret {
  if (!ResourceName.safeParse(target).success) throw invalidTarget(target);
  const named = visible.filter((each) => each.name === target);
  const found = onlyOne(
    target,
    named.length > 0 ? named : visible.filter((each) => each.targetSecret === target),
  );
  if (found === undefined) {
    const like = visible.filter((each) => each.name.includes(target)).map(formatObjectName);
    const likely = closestMatch(
      target,
      visible.map((each) => each.name),
    );
    const spelled = visible.filter((each) => each.name === likely).map(formatObjectName);
    throw noSuchSecret(target, like.length > 0 ? like.toSorted() : spelled.toSorted());
  }
  return found;
}

/** Returns the paths that may have all these properties. Without properties, or if none has, all paths. */
function choosePaths(
  secret: SyncedSecret,
  properties: readonly PropertyName[],
  mount: string,
): readonly VaultPath[] {
  const paths = pathsOf(secret);
  if (paths.length === 0 && secret.staticRoles === undefined && secret.dynamicRoles === undefined) {
    throw new ChatelaineError({
      code: 'no-such-secret',
      doing: `looking for ${formatObjectName(secret)}`,
      wrong: `its ExternalSecret names no path in ${mount}`,
      state: 'Nothing changed.',
      next: 'It reads by search, or from another store. Name a secret that reads a path.',
    });
  }
  if (properties.length === 0 || paths.length === 1) return paths;
  const holding = paths.filter((path) => properties.every((property) => mayHold(secret, path, property)));
  return holding.length === 0 ? paths : holding;
}

function mayHold(secret: SyncedSecret, path: VaultPath, property: PropertyName): boolean {
  return secret.reads.some(
    (read) =>
      read.path === path &&
      (read.property === property ||
        (read.property !== undefined && property.startsWith(`${read.property}.`)) ||
        (read.how === 'data' && read.property === undefined) ||
        read.how === 'extract'),
  );
}

function secretOf(
  { secretSync, mount }: SecretsOptions,
  target: SyncedSecret,
  paths: readonly VaultPath[],
): Secret {
  const readers = new Map<string, SyncedSecret>();
  for (const path of paths) {
    for (const reader of secretSync.readersOf(path)) readers.set(formatObjectName(reader), reader);
  }
  const { staticRoles = [], dynamicRoles = [] } = target;
  for (const role of staticRoles) {
    for (const reader of secretSync.readersOfRole(role)) readers.set(formatObjectName(reader), reader);
  }
  // Each reader has users of its own.
  if (dynamicRoles.length > 0) readers.set(formatObjectName(target), target);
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
    readers: [...readers.values()].toSorted(byName),
  };
}

function consumersOf(workloads: Workloads, reader: SyncedSecret): readonly Consumer[] {
  return workloads
    .workloadsUsing(reader.namespace, reader.targetSecret)
    .map((workload) => ({ workload, reader }));
}

/** Throws ambiguous-secret if the secret reads several paths and the properties didn't decide. */
export function singlePath(secret: Secret, mount: string): VaultPath {
  const [path] = secret.paths;
  if (path !== undefined && secret.paths.length === 1) return path;
  if (path === undefined) {
    throw new ChatelaineError({
      code: 'bad-argument',
      doing: `looking for ${secret.name}`,
      wrong: `${secret.staticRoles.length > 0 ? 'Vault itself sets its password in a database' : 'Vault itself makes its user'}, so nobody can enter or change it in ${mount}`,
      state: 'Nothing changed.',
      next: say`Have Vault ${secret.staticRoles.length > 0 ? 'set' : 'make'} a new one: ${suggest(`/secret rotate ${secret.name}`)}`,
    });
  }
  const described = secret.paths.map((each) => {
    const names = secret.target.reads
      .filter((read) => read.path === each)
      .flatMap((read) => read.property ?? []);
    return `${mount}/${each}${names.length === 0 ? '' : ` (${names.join(', ')})`}`;
  });
  throw new ChatelaineError({
    code: 'ambiguous-secret',
    doing: `looking for ${secret.name}`,
    wrong: `it reads ${secret.paths.length} paths: ${described.join('; ')}`,
    state: 'Nothing changed.',
    next: 'Name a property: that decides the path.',
    candidates: [secret.name],
  });
}
