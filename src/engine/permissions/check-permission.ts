/** Checks whether the configured grants give an actor a permission. */

import { joinMessages } from '../../core/cards/message.ts';
import { ChatelaineError, isKnownError } from '../../core/errors.ts';
import { locate, noFocus } from '../../core/names/locate.ts';
import type { Actor, ObjectName, VaultPath } from '../../core/names/names.ts';
import { credentialsPath } from '../../core/ports/vault.ts';
import {
  appliesInCluster,
  describePlace,
  everything,
  type FreezeScope,
  grantCovers,
  scopeParts,
} from './freeze-scope.ts';
import {
  type ClusterCoverage,
  clusterCoverage,
  clustersOfScope,
  coversClusters,
  type GrantPlace,
} from './grant-clusters.ts';
import { compilePattern } from './patterns.ts';
import {
  describeScope,
  type Explanation,
  explainClusters,
  namesOf,
  notPermittedError,
  unknownReadersError,
} from './permission-errors.ts';
import type { Grant, Permission, Permissions, ReaderPorts, Scope } from './permissions.ts';

/**
 * Builds the permission checks from the grants. `place` says which Vault mount and clusters the checks are for, and
 * is absent if only one cluster and one mount are configured.
 */
export function permissionsFrom(
  grants: readonly Grant[],
  ports: ReaderPorts,
  place?: GrantPlace,
): Permissions {
  // The patterns are compiled once, because listing checks thousands of secrets.
  const rules = grants.map((grant) => compileGrant(grant, place));
  const gives = (rule: Rule, permission: Permission, { namespace }: Scope): boolean =>
    rule.grant.may.has(permission) && inNamespaces(rule.namespaces, namespace);
  const covers = (rule: Rule, permission: Permission, scope: Scope): boolean =>
    gives(rule, permission, scope) && findGap(rule, permission, scope, ports) === undefined;
  const allows: Permissions['allows'] = (actor, permission, scope) =>
    rules.some((rule) => appliesTo(rule.grant, actor) && covers(rule, permission, scope));
  const grantsInAnyCluster = (permission: Permission, scope: FreezeScope): readonly Grant[] =>
    grants.filter(
      (grant) => grant.may.has(permission) && grantCovers({ ...grant, paths: namedPaths(grant) }, scope),
    );
  const grantsOver = (permission: Permission, scope: FreezeScope): readonly Grant[] =>
    grantsInAnyCluster(permission, scope).filter((grant) =>
      coversClusters(grant, place?.layout, scopeParts(scope).cluster ?? '*'),
    );
  return {
    allows,
    require(actor, permission, scope) {
      if (allows(actor, permission, scope)) return;
      // If the actor has the permission in the namespace, explain why the grant doesn't cover the cluster or the path.
      const gaps = rules
        .filter((rule) => appliesTo(rule.grant, actor) && gives(rule, permission, scope))
        .toSorted(
          (a, b) =>
            Number(b.clusters.includes(scope.namespace)) - Number(a.clusters.includes(scope.namespace)),
        )
        .flatMap((rule) => findGap(rule, permission, scope, ports)?.() ?? []);
      const unknown = gaps.find((gap) => gap instanceof ChatelaineError);
      if (unknown !== undefined) throw unknown;
      throw notPermittedError(
        permission,
        describeScope(scope),
        rules.filter((rule) => covers(rule, permission, scope)).map(({ grant }) => grant),
        gaps[0] as Explanation | undefined,
      );
    },
    requireForFreeze(actor, permission, scope) {
      const giving = grantsOver(permission, scope);
      if (giving.some((grant) => appliesTo(grant, actor))) return;
      const near = grantsInAnyCluster(permission, scope).find((grant) => appliesTo(grant, actor));
      const needed = place?.layout.clusters.filter((cluster) => appliesInCluster(scope, cluster)) ?? [];
      const explanation = near && place && explainClusters(near, place.layout, needed);
      const where = scope === everything ? ' everywhere' : ` in ${describePlace(scope)}`;
      throw notPermittedError(permission, where, giving, explanation);
    },
    mayThaw: (actor, scope) => grantsOver('thaw', scope).some((grant) => appliesTo(grant, actor)),
    whoMay: (permission, scope) => joinMessages(namesOf(grantsOver(permission, scope)), ' or '),
  };
}

interface Rule {
  readonly grant: Grant;
  readonly place: GrantPlace | undefined;
  readonly clusters: ClusterCoverage;
  readonly namespaces: readonly RegExp[];
  /** If absent, the grant allows no new write. */
  readonly paths: readonly RegExp[] | undefined;
}

function compileGrant(grant: Grant, place: GrantPlace | undefined): Rule {
  return {
    grant,
    place,
    clusters: clusterCoverage(grant, place),
    namespaces: grant.namespaces.map(compilePattern),
    paths: namedPaths(grant)?.map(compilePattern),
  };
}

function namedPaths(grant: Grant): Grant['paths'] {
  return reachesEveryPath(grant) ? ['**'] : grant.paths;
}

export function reachesEveryPath({ namespaces, paths }: Pick<Grant, 'namespaces' | 'paths'>): boolean {
  return paths?.includes('**') ?? namespaces.some((each) => each === '*' || each === '**');
}

/**
 * A reason why a grant doesn't cover a scope. Calling it returns the explanation, or an error if the bot can't tell
 * whether the grant covers the scope. The text is built lazily, because most checks only need to know that there is
 * such a reason.
 */
type Gap = () => Explanation | ChatelaineError;

/**
 * For a grant that gives the permission in the scope's namespace, returns why it doesn't cover the scope's cluster,
 * path or role. Returns undefined if it covers them.
 */
function findGap(rule: Rule, permission: Permission, scope: Scope, ports: ReaderPorts): Gap | undefined {
  const { grant, place } = rule;
  if (place === undefined) return pathGap(rule, permission, scope, ports);
  if (!rule.clusters.includes(scope.namespace))
    return () => explainClusters(grant, place.layout, clustersOfScope(place, scope.namespace));
  try {
    const gap = pathGap(rule, permission, scope, ports);
    if (gap !== undefined || rule.clusters.isComplete || !writePermissions.has(permission)) return gap;
    // A write requires the grant to cover every cluster that reads the value. Threat: a user with a grant for staging
    // changes a value that production also reads.
    const missing = rule.clusters.missingFor([...readersOf(scope, ports, place), ...(scope.holders ?? [])]);
    if (missing.length === 0) return undefined;
    return () => explainClusters(grant, place.layout, missing, 'shared');
  } catch (error) {
    // The bot doesn't know which ExternalSecrets read the value. Don't throw yet, because another grant may cover the
    // scope regardless of that.
    if (!isKnownError(error, 'cache-not-ready')) throw error;
    return () => unknownReadersError(grant, error);
  }
}

function pathGap(rule: Rule, permission: Permission, scope: Scope, ports: ReaderPorts): Gap | undefined {
  const reason = whyNotCovered(rule, permission, scope, ports);
  if (reason === undefined) return undefined;
  return () => ({
    grant: rule.grant,
    reason: `Your grant ${reason}.`,
    remedy: `Ask an admin to add ${scope.role === undefined ? scope.path : credentialsPath(scope.role)} to the grant’s \`paths\`.`,
  });
}

/**
 * Returns the ExternalSecrets that may read the scope's path or role. Throws cache-not-ready if the ExternalSecrets
 * of any cluster are unknown.
 */
function readersOf(
  { path, role }: Scope,
  { secretSync }: ReaderPorts,
  place: GrantPlace | undefined,
): readonly ObjectName[] {
  if (role === undefined) return path === undefined ? [] : secretSync.possibleReadersOf(path);
  // `possibleReadersOf` is called only because it throws if a cluster is unreachable. `readersOfRole` would silently
  // leave that cluster out.
  if (place !== undefined) secretSync.possibleReadersOf(credentialsPath(role) as VaultPath);
  return secretSync.readersOfRole(role);
}

/** Returns why the grant doesn't cover the path or role, or undefined if it does. */
function whyNotCovered(
  rule: Rule,
  permission: Permission,
  scope: Scope,
  ports: ReaderPorts,
): string | undefined {
  const { path, role } = scope;
  if (path === undefined && role === undefined) return undefined;
  if (rule.paths !== undefined)
    return matchesGrantPaths(rule, scope)
      ? undefined
      : `covers this namespace, but not this ${role === undefined ? 'path' : 'role'}`;
  // Threat: someone creates a secret among the paths of another team.
  if (scope.isChosen === true)
    return 'doesn’t set `paths`, so it only covers the paths that Chatelaine suggests';
  if (!writePermissions.has(permission)) return undefined;
  // Threat: a user who can edit an ExternalSecret points it at another team's path, makes the edit look like Flux's
  // own, and gets the bot to write there.
  const isCovered =
    scope.isRepair === true &&
    isExclusive(rule.namespaces, readersOf(scope, ports, rule.place), ports, scope.holders);
  return isCovered ? undefined : 'doesn’t set `paths`, so it doesn’t allow changes in Vault';
}

/**
 * Whether the grant's path patterns cover a KV path or a database role. A role matches only patterns that start with
 * the literal directory of its credentials (`MOUNT/static-creds/`). Threat: a pattern such as `database/**` is meant
 * for a directory in the KV engine, and must not grant every password in the database engine.
 */
function matchesGrantPaths({ grant, paths = [] }: Rule, { path, role }: Scope): boolean {
  if (role === undefined || reachesEveryPath(grant)) return inScope(paths, path);
  const place = credentialsPath(role);
  const folder = place.slice(0, -role.name.length);
  const named = grant.paths?.filter((pattern) => pattern.startsWith(folder)) ?? [];
  return inScope(named.map(compilePattern), place);
}

/**
 * The permissions that change a value or its metadata directly. The others only read, force a sync, or propose
 * changes that are approved in Git. For those, having the permission in the namespace is enough.
 */
const writePermissions: ReadonlySet<Permission> = new Set(['rotate', 'set', 'policy']);

/**
 * Whether a value appears to belong to these namespaces alone: no other namespace has it, and Flux applies all its
 * ExternalSecrets from the reviewed repository, through a source outside these namespaces. The team can forge this, so
 * it never allows a new write.
 */
function isExclusive(
  namespaces: readonly RegExp[],
  readers: readonly ObjectName[],
  ports: ReaderPorts,
  holders: Scope['holders'] = [],
): boolean {
  const isReviewed = (reader: ObjectName): boolean =>
    ports.deployer
      .reviewedSources(ports.secretSync.definingObjects(reader))
      .some((source) => !inNamespaces(namespaces, source));
  return (
    readers.length > 0 &&
    [...readers, ...holders].every(({ namespace }) => inNamespaces(namespaces, namespace)) &&
    readers.every(isReviewed)
  );
}

/** Whether a path or a role appears to belong to these namespaces alone. Throws cache-not-ready. */
export function isExclusiveTo(namespaces: readonly string[], scope: Scope, ports: ReaderPorts): boolean {
  return isExclusive(namespaces.map(compilePattern), readersOf(scope, ports, undefined), ports);
}

/** A grant's `namespaces` apply in each of its clusters. */
function inNamespaces(patterns: readonly RegExp[], namespace: string | undefined): boolean {
  return namespace === undefined || inScope(patterns, locate(noFocus, { namespace }).namespace);
}

function inScope(patterns: readonly RegExp[], name: string | undefined): boolean {
  return name === undefined || patterns.some((pattern) => pattern.test(name));
}

/**
 * `*` covers only Slack users. Terminals and agents act with the bot's own credentials, so a grant must name them
 * explicitly.
 */
function appliesTo(grant: Grant, actor: Actor): boolean {
  return grant.actors.has(actor.id) || (actor.surface === 'slack' && grant.actors.has('*'));
}
