/** Assembles the doctor checks for credentials from the Vault database engine. */

import { beyondLimit, type DoctorCheck, type Finding } from '../../../core/ports/doctor.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import { checkStandbyReads, type VaultClient } from '../../external-secrets/stores/standby-reads.ts';
import { listOperatedUsers } from '../operated-users.ts';
import { type DatabasesCheckOptions, findings, maxRoles, withFallback } from './context.ts';
import { type Credential, findCredentials } from './credentials.ts';
import {
  checkLifetimes,
  checkRevokedOnRead,
  checkTokens,
  findShortLived,
  generatedLogins,
} from './dynamic-roles.ts';
import { checkStaleAfterExpiry, checkStaleAfterRotation, findStaleWorkloads } from './stale-workloads.ts';
import { checkPasswordSetTwice, checkTtl, readRoles, staticRolesIn } from './static-roles.ts';

/**
 * Checks the credentials that External Secrets reads from the Vault database engine, for anything that would revoke
 * them while an app still uses them. Reports nothing if no such credentials are read.
 */
export function createDatabasesCheck(options: DatabasesCheckOptions): DoctorCheck {
  return {
    area: 'Databases',
    async inspect(request) {
      const call = { ...request, gaps: new Set<string>() };
      const unchecked = (): readonly Finding[] =>
        [...call.gaps]
          .slice(0, 1)
          .map((why) => findings.notRun('whether all database credentials stay valid', why));
      const replicas = await options.replicas(call);
      const logins = await findCredentials(options, replicas, call);
      if (logins.length === 0) return unchecked();
      const [roles, shortLived, users, stale] = await Promise.all([
        readRoles(options, logins, call),
        findShortLived(options, logins, call),
        withFallback(listOperatedUsers(options.api, call), [], call),
        findStaleWorkloads(options, logins, call),
      ]);
      return [
        ...checkPasswordSetTwice(roles, users),
        ...checkRevokedOnRead(logins),
        ...checkLifetimes(shortLived),
        ...checkTokens(logins.filter((login) => !shortLived.some((each) => each.login === login))),
        ...checkTtl(logins),
        ...checkStaleAfterRotation(stale, roles),
        ...checkStaleAfterExpiry(stale),
        ...checkStandbyReads(clientsOf(logins), replicas),
        ...beyondLimit('Databases', 'static roles', staticRolesIn(logins).length, maxRoles),
        ...beyondLimit('Databases', 'dynamic credentials', generatedLogins(logins).length, maxRoles),
        ...unchecked(),
      ];
    },
  };
}

function clientsOf(logins: readonly Credential[]): readonly VaultClient[] {
  return uniqueBy(
    logins.map(({ through }) => through),
    ({ what }) => what,
  );
}
