/** Checks for static roles that are set up in a way that disrupts their apps. */

import pLimit from 'p-limit';
import type { Text } from '../../../core/cards/card.ts';
import { shell } from '../../../core/cards/shell-command.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import { type Finding, listSome } from '../../../core/ports/doctor.ts';
import { credentialsPath, type StaticRole, type StaticRoleStatus } from '../../../core/ports/vault.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import type { OperatedUser } from '../operated-users.ts';
import { type DatabasesCheckOptions, findings, type Inspection, maxRoles, withFallback } from './context.ts';
import { type Credential, describeCredentials } from './credentials.ts';

/** A static role with its settings in Vault. */
export interface StaticRoleDetails extends StaticRoleStatus {
  readonly role: StaticRole;
  readonly path: string;
}

export function staticRolesIn(logins: readonly Credential[]): readonly StaticRole[] {
  const ofVault = logins.filter(({ kind }) => kind === 'static').map(({ role }) => role);
  return uniqueBy(ofVault, credentialsPath);
}

export async function readRoles(
  { staticRole }: DatabasesCheckOptions,
  logins: readonly Credential[],
  call: Inspection,
): Promise<readonly StaticRoleDetails[]> {
  const seen = await pLimit(6).map(staticRolesIn(logins).slice(0, maxRoles), async (role) => {
    const status = await withFallback(staticRole(role, call), undefined, call);
    return status && { ...status, role, path: `${role.mount}/static-roles/${role.name}` };
  });
  return seen.filter((each) => each !== undefined);
}

/**
 * Finds users whose password both Vault and an operator set. The operator doesn't notice Vault's new password. At its
 * next reconcile it restores its own, and Vault keeps serving the invalid one. CloudNativePG reconciles when its
 * Cluster changes or PostgreSQL starts; mariadb-operator every ten hours.
 */
export function checkPasswordSetTwice(
  roles: readonly StaticRoleDetails[],
  users: readonly OperatedUser[],
): readonly Finding[] {
  return roles.flatMap(({ user, path }) => {
    const same = users.filter((each) => each.user === user);
    const [first] = same;
    if (first === undefined) return [];
    const where = same.map((each) => `${each.kind} ${formatObjectName(each)}`);
    return [
      findings.warning(
        `Vault and ${first.operator} both set the password for ${user}, so the app is locked out whenever ${first.operator} resets it`,
        `${path}, ${listSome([...new Set(where)])}; the bot can’t tell whether they are on the same server`,
        fixPasswordSetTwice(first, path),
      ),
    ];
  });
}

function fixPasswordSetTwice({ kind, namespace, name, user, isOwner }: OperatedUser, path: string): Text {
  const object = `${kind} ${namespace}/${name}`;
  if (isOwner) {
    return [
      `${user} owns the database in ${object}, and CloudNativePG always sets the owner’s password. Create another user for the app, with its own Vault role. Then run: `,
      shell`bao delete ${path}`,
    ];
  }
  const field = kind === 'MariaDB User' ? 'passwordSecretKeyRef' : 'passwordSecret';
  const place = kind === 'Cluster' ? `${user} in spec.managed.roles` : 'its spec';
  return [`In ${object}, remove `, { code: field }, ` from ${place}, so that only Vault sets the password`];
}

export function checkTtl(logins: readonly Credential[]): readonly Finding[] {
  const taking = logins.filter(({ takesTtl }) => takesTtl);
  if (taking.length === 0) return [];
  return [
    findings.warning(
      'some Secrets include the ttl of a database password, so they change on every refresh and Reloader restarts their apps each time',
      describeCredentials(taking),
      [
        'Keep only the username and password, by adding this to the ExternalSecret’s spec.target: ',
        { code: 'template: { data: { username: "{{ .username }}", password: "{{ .password }}" } }' },
      ],
    ),
  ];
}
