import { ChatelaineError } from '../core/errors.ts';
import type { Actor, Namespace, ObjectName, VaultPath } from '../core/names.ts';
import { plural } from '../core/text.ts';
import type { StaticRole } from '../ports/vault.ts';
import { credentialsPath } from '../ports/vault.ts';
import type { FreezeScope } from './scope.ts';
import { compilePattern, describeWrites, grantCovers } from './scope.ts';

/** One entry of `grants` in the configuration, with groups resolved to user ids. */
export interface Grant {
  /** Its place in the configuration: `grants[2]`. */
  readonly key: string;
  /** `to` as configured, to tell people whom to ask. */
  readonly to: readonly string[];
  /** User ids; `*` is every full member of the workspace, `terminal` the command line, `agent` a coding agent. */
  readonly actors: ReadonlySet<string>;
  readonly may: ReadonlySet<Permission>;
  readonly namespaces: readonly string[];
  /** Absent: all if its namespaces are `*`, otherwise the paths that belong to its namespaces alone. */
  readonly paths?: readonly string[] | undefined;
}

export type Permission = (typeof permissionNames)[number];

/** Who may do what, from the configuration. Without a grant the answer is no. */
export interface Permissions {
  /** Whether a grant gives the right in this scope. A missing namespace or path is not checked. */
  allows(actor: Actor, right: Permission, scope: Scope): boolean;
  /** Throws not-permitted, with whom to ask. */
  require(actor: Actor, right: Permission, scope: Scope): void;
  /** Throws not-permitted unless one grant gives the right over everything that this freeze would stop. */
  requireForFreeze(actor: Actor, right: Permission, scope: FreezeScope): void;
  /** Who has the right over all of it, as text; empty if nobody has. */
  whoMay(right: Permission, scope: FreezeScope): string;
}

/** What a command works on: the path of a secret, and the namespace of the ExternalSecret that names it. */
export interface Scope {
  readonly namespace?: Namespace;
  readonly path?: VaultPath;
  /** Instead of a path: a password that Vault itself sets in a database. */
  readonly role?: StaticRole;
}

/** What the cluster knows about a path. Both throw cache-not-ready. */
export interface PathReaders {
  /** Every ExternalSecret that could read it, through any store. */
  possibleReadersOf(path: VaultPath): readonly ObjectName[];
  /** Every ExternalSecret that reads the role's password. */
  readersOfRole(role: StaticRole): readonly ObjectName[];
  /** Namespaces of the Flux sources an ExternalSecret comes from; empty unless it is as approved in Git. */
  sourceNamespaces(secret: ObjectName): readonly Namespace[];
}

export function permissionsFrom(grants: readonly Grant[], secretSync: PathReaders): Permissions {
  // Compiled once: a list checks thousands of secrets.
  const rules = grants.map(compileGrant);
  const gives = (rule: Rule, right: Permission, { namespace }: Scope): boolean =>
    rule.grant.may.has(right) && inScope(rule.namespaces, namespace);
  const covers = (rule: Rule, right: Permission, scope: Scope): boolean =>
    gives(rule, right, scope) && whyOutOfReach(rule, right, scope, secretSync) === undefined;
  const allows: Permissions['allows'] = (actor, right, scope) =>
    rules.some((rule) => appliesTo(rule.grant, actor) && covers(rule, right, scope));
  const grantsOver = (right: Permission, scope: FreezeScope): readonly Grant[] =>
    grants.filter(
      (grant) => grant.may.has(right) && grantCovers({ ...grant, paths: namedPaths(grant) }, scope),
    );
  return {
    allows,
    require(actor, right, scope) {
      if (allows(actor, right, scope)) return;
      // Whoever has the right in the namespace is told why it doesn't reach the path.
      const near = rules.find((rule) => appliesTo(rule.grant, actor) && gives(rule, right, scope));
      const reason = near && `: ${near.grant.key} ${whyOutOfReach(near, right, scope, secretSync)}`;
      throw refusal(
        right,
        `${describeScope(scope)}${reason ?? ''}`,
        rules.filter((rule) => covers(rule, right, scope)).map(({ grant }) => grant),
        near?.grant.paths &&
          `Nobody may yet: whoever maintains the configuration can add ${scope.role === undefined ? scope.path : credentialsPath(scope.role)} to \`paths\` of ${near.grant.key}.`,
      );
    },
    requireForFreeze(actor, right, scope) {
      const giving = grantsOver(right, scope);
      if (!giving.some((grant) => appliesTo(grant, actor)))
        throw refusal(right, ` ${describeWrites(scope)}`, giving);
    },
    whoMay: (right, scope) => namesOf(grantsOver(right, scope)),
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
function whyOutOfReach(
  rule: Rule,
  right: Permission,
  scope: Scope,
  secretSync: PathReaders,
): string | undefined {
  const { path, role } = scope;
  if (path === undefined && role === undefined) return undefined;
  if (rule.paths !== undefined)
    return isNamed(rule, scope) ? undefined : 'has this right here, but its `paths` leave this one out';
  if (!writingRights.has(right)) return undefined;
  const readers =
    role === undefined ? secretSync.possibleReadersOf(path as VaultPath) : secretSync.readersOfRole(role);
  const reason = whyNotOwn(rule.namespaces, readers, secretSync);
  return reason && `names no paths, and ${reason}`;
}

/** Threat: `database/**` means a folder of the KV engine, not every password of the database engine. */
function isNamed({ grant, paths = [] }: Rule, { path, role }: Scope): boolean {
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
const writingRights: ReadonlySet<Permission> = new Set(['rotate', 'set', 'policy']);

/**
 * Undefined if a path belongs to these namespaces alone: no other namespace reads it, and Flux applies its
 * readers from the reviewed repository, through a source that is not theirs to change.
 * Threat: somebody who may write an ExternalSecret points it at other people's path, and the bot writes
 * there.
 */
function whyNotOwn(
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
export function isOwnPath(namespaces: readonly string[], path: VaultPath, secretSync: PathReaders): boolean {
  return (
    whyNotOwn(namespaces.map(compilePattern), secretSync.possibleReadersOf(path), secretSync) === undefined
  );
}

function inScope(patterns: readonly RegExp[], name: string | undefined): boolean {
  return name === undefined || patterns.some((pattern) => pattern.test(name));
}

/** `*` means people. Terminals and agents act with the bot's own credentials: they have only rights that name them. */
function appliesTo(grant: Grant, actor: Actor): boolean {
  return grant.actors.has(actor.id) || (actor.surface === 'slack' && grant.actors.has('*'));
}

const verbs: Record<Permission, string> = {
  read: 'look at secrets',
  rotate: 'rotate',
  set: 'enter values',
  sync: 'sync',
  policy: 'change policies',
  inspect: 'inspect the installation',
  freeze: 'freeze',
  thaw: 'thaw',
  snapshot: 'take snapshots',
  confirm: 'confirm what recovery needs',
  propose: 'propose secrets in Git',
  remove: 'remove secrets',
  lease: 'ask for access',
};

function refusal(
  right: Permission,
  where: string,
  grants: readonly Grant[],
  remedy = `Nobody may: no grant in the configuration has the right \`${right}\` here. Whoever maintains it can add one.`,
): ChatelaineError {
  const grantsToPeople = withPeople(grants);
  const rules = plural(grantsToPeople.length, 'The rule:', 'The rules:');
  return new ChatelaineError({
    code: 'not-permitted',
    doing: 'checking your right',
    wrong: `you may not ${verbs[right]}${where}`,
    state: 'Nothing was read or changed.',
    next:
      grants.length === 0
        ? remedy
        : `Ask ${namesOf(grantsToPeople).replace(/^(?=.*, )/, 'one of ')}. ${rules} ${grantsToPeople.map(({ key }) => key).join(', ')} in the configuration.`,
  });
}

/** Leaves out grants to terminals and agents alone, if others name people to ask. */
function withPeople(grants: readonly Grant[]): readonly Grant[] {
  const people = grants.filter(({ to }) => to.some(isPerson));
  return people.length === 0 ? grants : people;
}

function namesOf(grants: readonly Grant[]): string {
  const names = [...new Set(grants.flatMap(({ to }) => to))];
  const people = names.filter(isPerson);
  return (people.length === 0 ? names : people).map(describeName).join(', ');
}

function isPerson(name: string): boolean {
  return name !== 'terminal' && name !== 'agent';
}

function describeName(name: string): string {
  if (name === '*') return 'the full members of the workspace';
  if (name === 'agent') return 'coding agents';
  return name === 'terminal' ? 'those who may use the terminal' : name;
}

function describeScope({ namespace, path, role }: Scope): string {
  return [
    ...(namespace === undefined ? [] : [` in ${namespace}`]),
    ...(role === undefined ? [] : [` the password of Vault’s role ${role.name}`]),
    ...(path === undefined ? [] : [` at the path ${path}`]),
  ].join('');
}

/** Every right, as named in the configuration. */
export const permissionNames = [
  'read',
  'rotate',
  'set',
  'sync',
  'policy',
  'inspect',
  'freeze',
  'thaw',
  'snapshot',
  'confirm',
  'propose',
  'remove',
  'lease',
] as const;

/** Names from earlier releases that a configuration may still use. */
export const renamedPermissions = { attest: 'confirm' } as const satisfies Readonly<
  Record<string, Permission>
>;
