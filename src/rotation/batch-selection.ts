/** Finds the paths and roles that the scopes of a batch select. */

import { ChatelaineError } from '../core/errors.ts';
import { say, suggest } from '../core/message.ts';
import { formatObjectName, VaultPath } from '../core/names.ts';
import type { RequestContext } from '../engine/operation.ts';
import type { FreezeScope } from '../permissions/freeze-scope.ts';
import { compilePattern } from '../permissions/patterns.ts';
import { pathsOf, secretsVisibleTo } from '../permissions/visible-secrets.ts';
import type { SyncedSecret } from '../ports/secret-sync.ts';
import type { StaticRole } from '../ports/vault.ts';
import { credentialsPath } from '../ports/vault.ts';
import { PathRotation, RoleRotation } from './batch-state.ts';

/** A secret, with those of its paths and roles that the scopes select. */
export interface SelectedSecret {
  readonly secret: SyncedSecret;
  readonly paths: readonly VaultPath[];
  readonly roles: readonly StaticRole[];
}

function selectWholeSecret(secret: SyncedSecret): SelectedSecret {
  return { secret, paths: pathsOf(secret), roles: secret.staticRoles ?? [] };
}

/**
 * Finds the secrets in the scopes. A scope is a namespace, secret, path or workload, a pattern for these, or a user.
 * A user selects everything that their grants cover.
 */
export function selectSecrets(
  context: RequestContext,
  scopes: readonly FreezeScope[],
): readonly SelectedSecret[] {
  const { secrets, secretSync, workloads, permissions, vault } = context;
  const all = secrets.all();
  return scopes.flatMap((scope) => {
    const person = /^@?([UW][A-Z0-9]{7,20})$/.exec(scope)?.[1];
    if (person !== undefined) {
      const actor = { id: person, name: person, surface: 'slack' } as const;
      const visibleToUser = new Set(
        secretsVisibleTo({ actor, secretSync, workloads, permissions, mount: vault.mount }).all(),
      );
      return all.filter((each) => visibleToUser.has(each)).map(selectWholeSecret);
    }
    const pattern = compilePattern(scope);
    const found = all.flatMap((secret): readonly SelectedSecret[] => {
      const users = workloads.workloadsUsing(secret.namespace, secret.targetSecret).map(formatObjectName);
      const names = [secret.namespace, formatObjectName(secret), ...users];
      const everything = selectWholeSecret(secret);
      if (names.some((name) => pattern.test(name))) return [everything];
      const paths = everything.paths.filter(
        (path) => pattern.test(path) || pattern.test(`${vault.mount}/${path}`),
      );
      const roles = everything.roles.filter((role) => pattern.test(credentialsPath(role)));
      return paths.length + roles.length === 0 ? [] : [{ secret, paths, roles }];
    });
    if (found.length > 0) return found;
    throw new ChatelaineError({
      code: 'no-such-secret',
      doing: `looking for ${scope}`,
      wrong: `no secret that you can see is in ${scope}`,
      state: 'Nothing changed.',
      next: say`Name a namespace, a secret, a path in Vault or a pattern such as \`media/*\`. See what there is with ${suggest('/secret list')}.`,
    });
  });
}

/** Maps each path to one secret that reads it, preferring the secret with the same name as the path. */
export function targetsByPath(all: readonly SelectedSecret[]): ReadonlyMap<VaultPath, string> {
  const targets = new Map<VaultPath, string>();
  for (const { secret, paths } of all) {
    const name = formatObjectName(secret);
    for (const path of paths) if (!targets.has(path) || name === path) targets.set(path, name);
  }
  return targets;
}

/** Lists each role once, with the first secret that reads it. */
export function targetsByRole(all: readonly SelectedSecret[]): readonly PlannedRole[] {
  const targets = new Map<string, PlannedRole>();
  for (const { secret, roles } of all) {
    for (const role of roles) {
      const path = credentialsPath(role);
      if (!targets.has(path)) targets.set(path, { target: formatObjectName(secret), role });
    }
  }
  return [...targets.values()];
}

export type PlannedPath = Pick<PathRotation, 'path' | 'target'>;

export type PlannedRole = Pick<RoleRotation, 'role' | 'target'>;
