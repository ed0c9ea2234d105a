/** Checks whether the configured grants give an actor a permission. */

import { joinMessages } from '../core/message.ts';
import type { Actor, ObjectName, VaultPath } from '../core/names.ts';
import { credentialsPath } from '../ports/vault.ts';
import type { FreezeScope } from './freeze-scope.ts';
import { describeWrites, grantCovers } from './freeze-scope.ts';
import { compilePattern } from './patterns.ts';
import { describeScope, namesOf, notPermittedError } from './permission-errors.ts';
import type { Grant, PathReaders, Permission, Permissions, Scope } from './permissions.ts';

export function permissionsFrom(grants: readonly Grant[], secretSync: PathReaders): Permissions {
  // Compiled once: a list checks thousands of secrets.
  const rules = grants.map(compileGrant);
  const gives = (rule: Rule, permission: Permission, { namespace }: Scope): boolean =>
    rule.grant.may.has(permission) && inScope(rule.namespaces, namespace);
  const covers = (rule: Rule, permission: Permission, scope: Scope): boolean =>
    gives(rule, permission, scope) && whyNotCovered(rule, permission, scope, secretSync) === undefined;
  const allows: Permissions['allows'] = (actor, permission, scope) =>
    rules.some((rule) => appliesTo(rule.grant, actor) && covers(rule, permission, scope));
  const grantsOver = (permission: Permission, scope: FreezeScope): readonly Grant[] =>
    grants.filter(
      (grant) => grant.may.has(permission) && grantCovers({ ...grant, paths: namedPaths(grant) }, scope),
    );
  return {
    allows,
    require(actor, permission, scope) {
      if (allows(actor, permission, scope)) return;
      // Whoever has the right in the namespace is told why it doesn't reach the path.
      const near = rules.find((rule) => appliesTo(rule.grant, actor) && gives(rule, permission, scope));
      const reason = near && `: ${near.grant.key} ${whyNotCovered(near, permission, scope, secretSync)}`;
      throw notPermittedError(
        permission,
        `${describeScope(scope)}${reason ?? ''}`,
        rules.filter((rule) => covers(rule, permission, scope)).map(({ grant }) => grant),
        near?.grant.paths &&
          `Nobody may yet: whoever maintains the configuration can add ${scope.role === undefined ? scope.path : credentialsPath(scope.role)} to \`paths\` of ${near.grant.key}.`,
      );
    },
    requireForFreeze(actor, permission, scope) {
      const giving = grantsOver(permission, scope);
      if (!giving.some((grant) => appliesTo(grant, actor)))
        throw notPermittedError(permission, ` ${describeWrites(scope)}`, giving);
    },
    whoMay: (permission, scope) => joinMessages(namesOf(grantsOver(permission, scope)), ', '),
  };
}

interface Rule {
  readonly grant: Grant;
  readonly namespaces: readonly RegExp[];
  /** Absent: the paths that belong to its namespaces alone. */
  readonly paths: readonly RegExp[] | undefined;
}

function compileGrant(grant: Grant): Rule {
  return {
    grant,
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

/** Undefined if the grant reaches the path, or the role. */
function whyNotCovered(
  rule: Rule,
  permission: Permission,
  scope: Scope,
  secretSync: PathReaders,
): string | undefined {
  const { path, role } = scope;
  if (path === undefined && role === undefined) return undefined;
  if (rule.paths !== undefined)
    return matchesGrantPaths(rule, scope)
      ? undefined
      : 'has this right here, but its `paths` leave this one out';
  if (!writePermissions.has(permission)) return undefined;
  const readers =
    role === undefined ? secretSync.possibleReadersOf(path as VaultPath) : secretSync.readersOfRole(role);
  const reason = whyNotExclusive(rule.namespaces, readers, secretSync);
  return reason && `names no paths, and ${reason}`;
}

/** Threat: `database/**` means a folder of the KV engine, not every password of the database engine. */
function matchesGrantPaths({ grant, paths = [] }: Rule, { path, role }: Scope): boolean {
  if (role === undefined || reachesEveryPath(grant)) return inScope(paths, path);
  const place = credentialsPath(role);
  const folder = place.slice(0, -role.name.length);
  const named = grant.paths?.filter((pattern) => pattern.startsWith(folder)) ?? [];
  return inScope(named.map(compilePattern), place);
}

/**
 * Rights to change a value or its metadata directly. The others only look, have External Secrets read again,
 * or propose changes that people approve in Git: for those the right in the namespace is enough.
 */
const writePermissions: ReadonlySet<Permission> = new Set(['rotate', 'set', 'policy']);

/**
 * Undefined if a path belongs to these namespaces alone: no other namespace reads it, and Flux applies its
 * readers from the reviewed repository, through a source that is not theirs to change.
 * Threat: somebody who may write an ExternalSecret points it at other people's path, and the bot writes
 * there.
 */
function whyNotExclusive(
  namespaces: readonly RegExp[],
  readers: readonly ObjectName[],
  secretSync: PathReaders,
): string | undefined {
  if (!readers.every(({ namespace }) => inScope(namespaces, namespace)))
    return 'other namespaces read this one, too';
  const isApproved = (reader: ObjectName): boolean =>
    secretSync.sourceNamespaces(reader).some((source) => !inScope(namespaces, source));
  return readers.length > 0 && readers.every(isApproved)
    ? undefined
    : 'what reads this one was not applied by Flux from Git';
}

/** Whether a grant for these namespaces, without paths, lets people write to this path. */
export function isExclusivePath(
  namespaces: readonly string[],
  path: VaultPath,
  secretSync: PathReaders,
): boolean {
  return (
    whyNotExclusive(namespaces.map(compilePattern), secretSync.possibleReadersOf(path), secretSync) ===
    undefined
  );
}

function inScope(patterns: readonly RegExp[], name: string | undefined): boolean {
  return name === undefined || patterns.some((pattern) => pattern.test(name));
}

/** `*` means people. Terminals and agents act with the bot's own credentials: they have only rights that name them. */
function appliesTo(grant: Grant, actor: Actor): boolean {
  return grant.actors.has(actor.id) || (actor.surface === 'slack' && grant.actors.has('*'));
}
