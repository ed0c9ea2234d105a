/** Assembles the doctor checks for credentials from the Vault database engine. */

import type { DoctorCheck } from '../../../ports/doctor.ts';
import type { VaultClient } from '../../external-secrets/standby-reads.ts';
import { checkStandbyReads } from '../../external-secrets/standby-reads.ts';
import { listOperatedUsers } from '../operated-users.ts';
import type { DatabasesInspection } from './context.ts';
import { orIfUnseen } from './context.ts';
import { checkEndedAtOnce, checkLives, checkTokens, findShortLived } from './dynamic-roles.ts';
import type { Login } from './logins.ts';
import { findLogins } from './logins.ts';
import { checkRenewed, checkRotated, findForgotten } from './stale-workloads.ts';
import { checkTtl, checkTwoMasters, readRoles } from './static-roles.ts';

/**
 * Checks the credentials that External Secrets reads from the Vault database engine, for anything that would revoke
 * them while an app still uses them. Reports nothing if no such credentials are read.
 */
export function createDatabasesInspector(inspection: DatabasesInspection): DoctorCheck {
  return {
    area: 'Databases',
    async inspect(call) {
      const replicas = await inspection.replicas(call);
      const logins = await findLogins(inspection, replicas, call);
      if (logins.length === 0) return [];
      const [roles, shortLived, users, forgotten] = await Promise.all([
        readRoles(inspection, logins, call),
        findShortLived(inspection, logins, call),
        orIfUnseen(listOperatedUsers(inspection.api, call), [], call),
        findForgotten(inspection, logins, call),
      ]);
      return [
        ...checkTwoMasters(roles, users),
        ...checkEndedAtOnce(logins),
        ...checkLives(shortLived),
        ...checkTokens(logins.filter((login) => !shortLived.some((each) => each.login === login))),
        ...checkTtl(logins),
        ...checkRotated(forgotten, roles),
        ...checkRenewed(forgotten),
        ...checkStandbyReads(clientsOf(logins), replicas),
      ];
    },
  };
}

function clientsOf(logins: readonly Login[]): readonly VaultClient[] {
  return [...new Map(logins.map(({ through }) => [through.what, through])).values()];
}
