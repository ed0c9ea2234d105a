/** Logs in to PostgreSQL or MariaDB, with the connections of their issuers. */

import type { LoginStatus } from '../../../core/ports/login-checks.ts';
import type { ReportedFailure } from '../../../core/ports/worker-job.ts';
import { WorkerError } from '../../error.ts';
import { type DatabaseAddress, databaseAddress } from '../../issuers/database.ts';
import { firstColumn, withConnection } from '../../issuers/types/mariadb.ts';
import { withClient } from '../../issuers/types/postgresql.ts';
import type { LogIn } from '../login.ts';
import type { LoginTarget } from '../target.ts';

const answers: Partial<Record<ReportedFailure, LoginStatus>> = {
  'stored-invalid': 'refused',
  'issuer-unreachable': 'unreachable',
  'issuer-tls': 'tls',
};

function answerOf(error: unknown): LoginStatus {
  return (error instanceof WorkerError ? answers[error.reason] : undefined) ?? 'unexpected';
}

function addressOf({ url, options, caCertificates }: LoginTarget): DatabaseAddress {
  return databaseAddress(new URL(url), options?.tls ?? 'verify-full', caCertificates);
}

export const logInToPostgresql: LogIn = (target, { secret: password }) =>
  withClient<LoginStatus>(
    addressOf(target),
    { user: target.user ?? '', password },
    (_, usedPassword) => Promise.resolve(usedPassword ? 'accepted' : 'accepts-anything'),
    // Only invalid_password is about the value. The server also denies a login from the wrong network, for example.
    { '28P01': 'stored-invalid' },
  ).catch(answerOf);

export const logInToMariadb: LogIn = (target, { secret: password }) =>
  withConnection<LoginStatus>(
    addressOf(target),
    { user: target.user ?? '', password },
    async (connection) => {
      const [account] = await firstColumn(connection, 'SELECT CURRENT_USER()');
      return account?.startsWith(`${target.user}@`) === true ? 'accepted' : 'unexpected';
    },
    { ER_ACCESS_DENIED_ERROR: 'stored-invalid' },
  ).catch(answerOf);
