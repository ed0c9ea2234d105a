/** Sets the password of a PostgreSQL role, which is the identity. */

import { createHmac, hash, pbkdf2Sync, randomBytes } from 'node:crypto';
import type { Client } from 'pg';
import { z } from 'zod';
import type { ReportedFailure } from '../../../core/ports/worker-job.ts';
import type { SecretValue } from '../../../core/secret-value.ts';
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

/** By SQLSTATE. */
const reasons: Readonly<Record<string, ReportedFailure>> = {
  '28000': 'issuer-denied', // invalid_authorization_specification
  '28P01': 'issuer-denied', // invalid_password
  '42501': 'issuer-denied', // insufficient_privilege
  '42704': 'wrong-identity', // undefined_object
  '3D000': 'invalid-settings', // invalid_catalog_name
  '53300': 'issuer-rate-limited', // too_many_connections
};

/** An error after which the transaction was certainly aborted. The excluded codes are about a lost or cancelled session. */
const Refusal = z.object({ severity: z.literal('ERROR'), code: z.string().regex(/^(?!08|57|40003)\w{5}$/) });

export function openIssuer(context: IssuerContext): PasswordIssuer {
  const user = context.entry.identity;
  const server = databaseServer(context, /^postgres(?:ql)?$/, user);
  /** Nothing changes until the commit, so a statement that waits for a lock can't take effect after the worker has left. */
  const beginChange = async (client: Client, password: string): Promise<void> => {
    await client
      .query(`BEGIN; ALTER ROLE ${client.escapeIdentifier(user)} PASSWORD '${scramVerifier(password)}'`)
      .catch(failWithReason(reasons, 'issuer-unexpected'));
  };
  return {
    // Closing the connection rolls the change back.
    checkAdmin: () =>
      withClient(server, server.admin, (client) => beginChange(client, randomBytes(32).toString('hex'))),
    setPassword: (password: SecretValue) =>
      withClient(server, server.admin, async (client) => {
        await beginChange(client, password.open());
        await client.query('COMMIT').catch((error: unknown) => {
          throw new WorkerError(Refusal.safeParse(error).success ? 'change-refused' : 'apply-unconfirmed');
        });
      }),
    hasExpiry: () =>
      withClient(server, server.admin, async (client) => {
        const { rowCount } = await client
          .query('SELECT FROM pg_catalog.pg_roles WHERE rolname = $1 AND isfinite(rolvaliduntil)', [user])
          .catch(failWithReason(reasons, 'issuer-unexpected'));
        return rowCount === 1;
      }),
    // With `trust` authentication, a login says nothing about the password.
    canLogIn: (password) =>
      withClient(server, { user, password }, (_, usedPassword) => Promise.resolve(usedPassword)).catch(
        isPasswordRight,
      ),
  };
}

/** `loginReasons` takes precedence for the errors of the login itself. */
export async function withClient<Result>(
  { host, port = 5432, database = 'postgres', tls }: DatabaseAddress,
  { user, password }: DatabaseAccount,
  work: (client: Client, usedPassword: boolean) => Promise<Result>,
  loginReasons: typeof reasons = {},
): Promise<Result> {
  const { default: pg } = await import('pg');
  let usedPassword = false;
  const client = new pg.Client({
    host,
    port,
    database,
    user,
    password: () => {
      usedPassword = true;
      return password.open();
    },
    // Without `host`, Node checks the certificate of a server with an IP address against "localhost".
    ssl: tls === undefined ? false : { ...tls, host },
    application_name: 'chatelaine',
    connectionTimeoutMillis: databaseTimeoutMs,
    query_timeout: databaseTimeoutMs,
  });
  // The pending call fails too.
  client.on('error', () => undefined);
  try {
    await client.connect().catch((error: unknown) =>
      failWithReason(
        // A full server has the same code, but refuses the connection before it asks for a password.
        { ...reasons, ...(usedPassword && { '53300': 'connection-limit' }), ...loginReasons },
        isTlsError(error) ? 'issuer-tls' : 'issuer-unreachable',
      )(error),
    );
    return await work(client, usedPassword);
  } finally {
    await client.end();
  }
}

/** The driver's error for a server without TLS has no code. */
function isTlsError(error: unknown): boolean {
  return /SSL|certificate/.test(String(error));
}

/** The form in which PostgreSQL stores a password (RFC 5803). Sending it keeps the password out of the server's log. */
function scramVerifier(password: string): string {
  const iterations = 4096;
  const salt = randomBytes(16);
  const salted = pbkdf2Sync(password.normalize('NFKC'), salt, iterations, 32, 'sha256');
  const storedKey = hash('sha256', createHmac('sha256', salted).update('Client Key').digest(), 'base64');
  const serverKey = createHmac('sha256', salted).update('Server Key').digest('base64');
  return `SCRAM-SHA-256$${iterations}:${salt.toString('base64')}$${storedKey}:${serverKey}`;
}
