/** Sets the password of a MariaDB account. The identity is `user@host`, or `user` for the host `%`. */

import { hash } from 'node:crypto';
import { isIP } from 'node:net';
import type { Connection } from 'mysql2/promise';
import { z } from 'zod';
import type { ReportedFailure } from '../../../core/ports/worker-job.ts';
import { WorkerError } from '../../error.ts';
import {
  type DatabaseAccount,
  type DatabaseAddress,
  databaseServer,
  databaseTimeoutMs,
  failWithReason,
  isPasswordRight,
} from '../database.ts';
import type { IssuerContext, PasswordIssuer } from '../issuer.ts';

/** After each of these errors, the server has changed nothing. */
const reasons: Readonly<Record<string, ReportedFailure>> = {
  ER_ACCESS_DENIED_ERROR: 'issuer-denied',
  ER_ACCESS_DENIED_NO_PASSWORD_ERROR: 'issuer-denied',
  ER_SPECIFIC_ACCESS_DENIED_ERROR: 'issuer-denied',
  ER_HOST_NOT_PRIVILEGED: 'issuer-denied',
  ER_CANNOT_USER: 'wrong-identity',
  ER_OPTION_PREVENTS_STATEMENT: 'issuer-unexpected',
  ER_CON_COUNT_ERROR: 'issuer-rate-limited',
  ER_USER_LIMIT_REACHED: 'connection-limit',
  ER_TOO_MANY_USER_CONNECTIONS: 'connection-limit',
  // The account is locked. The driver only has names for MySQL's numbers.
  4151: 'issuer-unexpected',
  HANDSHAKE_NO_SSL_SUPPORT: 'issuer-tls',
  HANDSHAKE_SSL_ERROR: 'issuer-tls',
};

/** An error with which the server has rejected a statement. The excluded states are about a lost or killed session. */
const Refusal = z.object({ sqlState: z.string().regex(/^(?!08|70)\w{5}$/) });

export function openIssuer(context: IssuerContext): PasswordIssuer {
  const [, user = context.entry.identity, host = '%'] = /^(.+)@([^@]+)$/.exec(context.entry.identity) ?? [];
  const server = databaseServer(context, /^(?:mariadb|mysql)$/, user);
  return {
    checkAdmin: () =>
      withConnection(server, server.admin, async (connection) => {
        // Only MariaDB runs such a comment. A proxy may report any version.
        const [isMariadb] = await firstColumn(connection, 'SELECT 0 /*M! + 1 */');
        if (isMariadb !== '1') throw new WorkerError('not-mariadb');
        const grants = await firstColumn(connection, 'SHOW GRANTS');
        if (!grants.some((grant) => /^GRANT .*(?:CREATE USER|ALL PRIVILEGES).* ON \*\.\* /.test(grant)))
          throw new WorkerError('issuer-denied');
      }),
    setPassword: (password) =>
      withConnection(server, server.admin, async (connection) => {
        // The form in which MariaDB stores a password. Sending it keeps the password out of the server's logs.
        const stored = `*${hash('sha1', hash('sha1', password.open(), 'buffer')).toUpperCase()}`;
        await connection
          .query({ sql: 'ALTER USER ?@? IDENTIFIED BY PASSWORD ?', timeout: databaseTimeoutMs }, [
            user,
            host,
            stored,
          ])
          .catch((error: unknown) =>
            failWithReason(
              reasons,
              Refusal.safeParse(error).success ? 'change-refused' : 'apply-unconfirmed',
            )(error),
          );
      }),
    canLogIn: (password) =>
      withConnection(server, { user, password }, async (connection) => {
        // The server picks the account by the client's address, so it may have picked another one.
        const [account] = await firstColumn(connection, 'SELECT CURRENT_USER()');
        if (account !== `${user}@${host}`) throw new WorkerError('wrong-identity');
        return true;
      }).catch(isPasswordRight),
    hasOtherAccounts: () =>
      withConnection(server, server.admin, async (connection) =>
        (await hostsOf(connection, user)).some((each) => each !== host),
      ),
  };
}

const usualHosts = ['%', 'localhost', '127.0.0.1', '::1'];

/** An admin who may not list the accounts can still test the usual hosts, with a statement that changes nothing. */
async function hostsOf(connection: Connection, user: string): Promise<readonly string[]> {
  const listed = await firstColumn(connection, 'SELECT Host FROM mysql.user WHERE User = ?', [user]).catch(
    () => undefined,
  );
  if (listed !== undefined) return listed;
  const found: string[] = [];
  for (const host of usualHosts) {
    const exists = await connection
      .query({ sql: 'ALTER USER ?@?', timeout: databaseTimeoutMs }, [user, host])
      .then(
        () => true,
        () => false,
      );
    if (exists) found.push(host);
  }
  return found;
}

export async function firstColumn(
  connection: Connection,
  sql: string,
  values: string[] = [],
): Promise<readonly string[]> {
  const [rows] = await connection
    .query({ sql, timeout: databaseTimeoutMs, rowsAsArray: true }, values)
    .catch(failWithReason(reasons, 'issuer-unexpected'));
  return (rows as readonly (readonly unknown[])[]).map(([value]) => String(value));
}

/** `loginReasons` takes precedence for the errors of the login itself. */
export async function withConnection<Result>(
  { host, port = 3306, tls }: DatabaseAddress,
  { user, password }: DatabaseAccount,
  work: (connection: Connection) => Promise<Result>,
  loginReasons: typeof reasons = {},
): Promise<Result> {
  // The driver would check the certificate of an IP address against "localhost".
  if (tls?.rejectUnauthorized === true && isIP(host) !== 0) throw new WorkerError('issuer-tls');
  const { default: mysql } = await import('mysql2/promise');
  const ssl = tls && { ...tls, verifyIdentity: tls.rejectUnauthorized };
  const connection = await mysql
    .createConnection({
      host,
      port,
      user,
      password: password.open(),
      ssl,
      connectTimeout: databaseTimeoutMs,
      disableEval: true,
      flags: ['-LOCAL_FILES'],
    })
    .catch(failWithReason({ ...reasons, ...loginReasons }, 'issuer-unreachable'));
  // The pending call fails too.
  connection.on('error', () => undefined);
  try {
    const result = await work(connection);
    await connection.end().catch(() => undefined);
    return result;
  } finally {
    connection.destroy();
  }
}
