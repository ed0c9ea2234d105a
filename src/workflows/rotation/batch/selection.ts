/** Finds the paths and roles that the scopes of a batch select. */

import { say, suggest } from '../../../core/cards/message.ts';
import { type ChatelaineError, errorBeforeChange } from '../../../core/errors.ts';
import { formatPlainName, locate, noFocus } from '../../../core/names/locate.ts';
import {
  type Actor,
  type ClusterName,
  formatObjectName,
  lowerCase,
  VaultPath,
} from '../../../core/names/names.ts';
import type { SyncedSecret, UnsupportedRead } from '../../../core/ports/secret-sync.ts';
import { credentialsPath, type StaticRole } from '../../../core/ports/vault.ts';
import type { UnsupportedPath } from '../../../core/reasons/unsupported-names.ts';
import { quoteIfWord } from '../../../core/text.ts';
import { isPasswordLike } from '../../../core/value-shapes.ts';
import type { RequestContext } from '../../../engine/operation.ts';
import { appliesInCluster, type FreezeScope, scopeParts } from '../../../engine/permissions/freeze-scope.ts';
import { narrowByName } from '../../../engine/permissions/name-candidates.ts';
import { readingsOf } from '../../../engine/permissions/name-readings.ts';
import { compilePattern } from '../../../engine/permissions/patterns.ts';
import { scopeSpellings, spellNames } from '../../../engine/permissions/secret-names.ts';
import { unsupportedPathsOf } from '../../../engine/permissions/unsupported-paths.ts';
import {
  nameableOf,
  pathsOf,
  secretsIn,
  secretsVisibleTo,
} from '../../../engine/permissions/visible-secrets.ts';
import { mountViews } from '../../../engine/views.ts';
import { PathRotation, RoleRotation } from './state.ts';

/** A secret, with those of its paths and roles that the scopes select. */
export interface SelectedSecret {
  readonly secret: SyncedSecret;
  readonly paths: readonly VaultPath[];
  readonly roles: readonly StaticRole[];
  readonly unsupported: readonly UnsupportedRead[];
}

function selectWholeSecret(secret: SyncedSecret): SelectedSecret {
  return {
    secret,
    paths: pathsOf(secret),
    roles: secret.staticRoles ?? [],
    unsupported: secret.unsupportedReads ?? [],
  };
}

/** The selected paths that the bot can't name, once for each secret that reads them. */
export function unsupportedPathsAmong(
  all: readonly SelectedSecret[],
  mount: string,
): readonly UnsupportedPath[] {
  const affected = all.filter(({ unsupported }) => unsupported.length > 0);
  return [...Map.groupBy(affected, ({ secret }) => secret)].flatMap(([secret, same]) =>
    unsupportedPathsOf({ ...secret, unsupportedReads: same.flatMap((each) => each.unsupported) }, mount),
  );
}

/** Returns the user that a scope names, or undefined for any other scope. */
export function userOfScope(scope: FreezeScope): Actor | undefined {
  const id = /^@?([UW][A-Z0-9]{7,20})$/.exec(scope)?.[1];
  return id === undefined ? undefined : { id, name: id, surface: 'slack' };
}

/** Finds the secrets in a scope that the actor may see, in one mount. */
export function selectSecrets(context: RequestContext, scope: FreezeScope): readonly SelectedSecret[] {
  return selectAmong(context, context.secrets.candidatesFor(wordOf(scope), scopeSpellings), scope);
}

/** Empty for a pattern, which may match any name. */
function wordOf(scope: FreezeScope): string {
  return scope.includes('*') ? '' : lowerCase(scopeParts(scope).pattern);
}

export function emptyScopeError(scope: FreezeScope): ChatelaineError {
  // Someone who reports a leak may type the value itself.
  const shown = isPasswordLike(scope) ? 'a word that looks like a password' : quoteIfWord(scope);
  return errorBeforeChange({
    code: 'no-such-secret',
    activity: 'selecting the secrets',
    problem: `none of the secrets that you can access match ${shown}`,
    next: say`Specify a namespace, a secret, a Vault path or a pattern such as \`media/*\`. To see your secrets, run ${suggest('secret list')}.`,
    unknownNames: { words: [scope], form: 'scope' },
  });
}

export interface WiderReading {
  /** The full name that would cover what is omitted. */
  readonly name: FreezeScope;
  /** Paths with their mounts, and database roles. */
  readonly omitted: readonly string[];
}

/**
 * A word that selects something keeps that meaning, although it may also name more, as `wiki` does if it is both a path
 * and a secret with a second path.
 */
export function findWiderReadings(
  context: RequestContext,
  scopes: readonly FreezeScope[],
): readonly WiderReading[] {
  const { fleet, actor } = context;
  const views = mountViews(fleet).filter(({ cluster }) => cluster.health().ready);
  const readings = scopes
    .filter((scope) => !scope.includes('*'))
    .flatMap((scope) => readingsOf(views, actor, scope, 'scope'));
  if (readings.length === 0) return [];
  const covered = new Set(
    views.flatMap((view) =>
      scopes
        .flatMap((scope) => selectSecrets({ ...context, ...view, secrets: secretsIn(view, actor) }, scope))
        .flatMap(({ paths, roles }) => [
          ...paths.map((path) => `${view.vault.mount}/${path}`),
          ...roles.map(credentialsPath),
        ]),
    ),
  );
  return readings.flatMap(({ name, values }) => {
    const omitted = values.filter((each) => !covered.has(each));
    return omitted.length > 0 ? { name: name as FreezeScope, omitted } : [];
  });
}

/** Tells the requester what the scopes leave out, and returns the full names that would cover it. */
export function noteWiderReadings(
  context: RequestContext,
  scopes: readonly FreezeScope[],
  readings: readonly WiderReading[] = findWiderReadings(context, scopes),
): readonly string[] {
  for (const { name, omitted } of readings)
    for (const each of omitted) context.addNote?.('wider-reading', `${each} (in ${name})`);
  return readings.map(({ name }) => name);
}

/** Compiles a scope without its cluster. `production:` is everything in that cluster. */
export function patternOf(scope: FreezeScope): RegExp {
  return compilePattern(scopeParts(scope).pattern);
}

/** Whether the scope covers a cluster. A scope that names a cluster doesn't cover one that has no name. */
export function isInScopeCluster(scope: FreezeScope, cluster: ClusterName | undefined): boolean {
  return cluster === undefined ? scopeParts(scope).cluster === undefined : appliesInCluster(scope, cluster);
}

/**
 * Counts the secrets in the scopes that the actor may not see. A secret is left out if all its paths and roles also
 * belong to the `selected` secrets, because those get rotated anyway.
 */
export function countHiddenSecrets(
  context: RequestContext,
  scopes: readonly FreezeScope[],
  selected: readonly SelectedSecret[],
): number {
  const valuesOf = ({ paths, roles }: SelectedSecret): readonly string[] => [
    ...paths,
    ...roles.map(credentialsPath),
  ];
  const covered = new Set(selected.flatMap(valuesOf));
  const { secrets, secretSync, workloads } = context;
  const uncovered = scopes
    .flatMap((scope) => {
      const visible = new Set(secrets.candidatesFor(wordOf(scope), scopeSpellings));
      const all = narrowByName(workloads, secretSync.externalSecrets(), wordOf(scope), scopeSpellings);
      return selectAmong(
        context,
        all.filter((each) => !visible.has(each)),
        scope,
      );
    })
    .filter(
      (each) =>
        valuesOf(each).length === 0 ||
        each.unsupported.length > 0 ||
        valuesOf(each).some((value) => !covered.has(value)),
    );
  return new Set(uncovered.map(({ secret }) => secret)).size;
}

/**
 * A scope is a namespace, secret, path or workload, a pattern for these, or a user. A user selects everything that
 * their grants cover.
 */
function selectAmong(
  { secretSync, workloads, permissions, vault }: RequestContext,
  all: readonly SyncedSecret[],
  scope: FreezeScope,
): readonly SelectedSecret[] {
  const actor = userOfScope(scope);
  if (actor !== undefined) {
    const visibleToUser = new Set(
      secretsVisibleTo({ actor, secretSync, workloads, permissions, mount: vault.mount }).all(),
    );
    return all.filter((each) => visibleToUser.has(each)).map(selectWholeSecret);
  }
  const pattern = patternOf(scope);
  const isSelected = (path: string): boolean => pattern.test(path) || pattern.test(`${vault.mount}/${path}`);
  return all.flatMap((secret): readonly SelectedSecret[] => {
    if (!isInScopeCluster(scope, locate(noFocus, secret).cluster)) return [];
    const nameable = nameableOf({ workloads, mount: vault.mount }, secret);
    const names = spellNames(nameable, scopeSpellings).filter(({ text }) => pattern.test(text));
    const everything = selectWholeSecret(secret);
    if (names.some(({ path }) => path === undefined)) return [everything];
    const paths = [...new Set(names.flatMap(({ path }) => path ?? []))];
    const roles = everything.roles.filter((role) => pattern.test(credentialsPath(role)));
    const unsupported = everything.unsupported.filter(({ path }) => isSelected(path));
    return paths.length + roles.length + unsupported.length === 0
      ? []
      : [{ secret, paths, roles, unsupported }];
  });
}

/** Maps each path to one secret that reads it, preferring the secret with the same name as the path. */
export function targetsByPath(
  all: readonly SelectedSecret[],
  nameOf: (secret: SyncedSecret) => string = formatObjectName,
): ReadonlyMap<VaultPath, string> {
  const targets = new Map<VaultPath, SyncedSecret>();
  for (const { secret, paths } of all) {
    const name = formatPlainName(secret);
    for (const path of paths) if (!targets.has(path) || name === path) targets.set(path, secret);
  }
  return new Map([...targets].map(([path, secret]) => [path, nameOf(secret)]));
}

/** Lists each role once, with the first secret that reads it. */
export function targetsByRole(
  all: readonly SelectedSecret[],
  nameOf: (secret: SyncedSecret) => string = formatObjectName,
): readonly PlannedRole[] {
  const targets = new Map<string, PlannedRole>();
  for (const { secret, roles } of all) {
    for (const role of roles) {
      const path = credentialsPath(role);
      if (!targets.has(path)) targets.set(path, { target: nameOf(secret), role });
    }
  }
  return [...targets.values()];
}

export type PlannedPath = Pick<PathRotation, 'path' | 'target'>;

export type PlannedRole = Pick<RoleRotation, 'role' | 'target'>;
