/** The connection settings and error handling that the database issuers share. */

import { z } from 'zod';
import type { ReportedFailure } from '../../core/ports/worker-job.ts';
import type { SecretValue } from '../../core/secret-value.ts';
import { hasReason, WorkerError } from '../error.ts';
import type { IssuerContext } from './issuer.ts';
import { readAdminKey, requireSetting } from './settings.ts';

export interface DatabaseAccount {
  readonly user: string;
  readonly password: SecretValue;
}

export interface DatabaseAddress {
  readonly host: string;
  readonly port: number | undefined;
  readonly database: string | undefined;
  readonly tls: { readonly ca: string | undefined; readonly rejectUnauthorized: boolean } | undefined;
}

export interface DatabaseServer extends DatabaseAddress {
  readonly admin: DatabaseAccount;
}

/** The time limit for connecting, and for each statement. */
export const databaseTimeoutMs = 10_000;

const Options = z.strictObject({
  tls: z.enum(['verify-full', 'require', 'disable']).default('verify-full'),
  currentPassword: z.literal('required').optional(),
});

/** `user` is the login that the entry manages. It must not be the admin, because the bot chooses its password. */
export function databaseServer(
  { settings, entry }: IssuerContext,
  protocol: RegExp,
  user: string,
): DatabaseServer {
  const url = new URL(requireSetting(z.url({ protocol, hostname: /./ }), settings.url));
  // A parameter such as `sslmode` would otherwise be ignored silently.
  requireSetting(z.literal(''), url.search + url.username + url.password);
  requireSetting(z.undefined(), entry.lifetimeMs);
  const { tls } = requireSetting(Options, settings.options);
  const admin = {
    user: readAdminKey(settings, 'username').open(),
    password: readAdminKey(settings, 'password'),
  };
  if (admin.user === user) throw new WorkerError('wrong-identity');
  return { ...databaseAddress(url, tls, settings.caCertificates), admin };
}

export function databaseAddress(url: URL, tls: z.infer<typeof Options>['tls'], ca?: string): DatabaseAddress {
  return {
    host: url.hostname.replace(/^\[(.*)\]$/, '$1'),
    port: Number(url.port) || undefined,
    database: decodeURIComponent(url.pathname.slice(1)) || undefined,
    tls: tls === 'disable' ? undefined : { ca, rejectUnauthorized: tls === 'verify-full' },
  };
}

const Coded = z.object({ code: z.string().optional(), errno: z.number().optional() });

/** Returns a handler that replaces a driver's error, which may quote a statement, with the reason for its number or code. */
export function failWithReason(
  reasons: Readonly<Record<string, ReportedFailure>>,
  otherwise: ReportedFailure,
): (error: unknown) => never {
  return (error) => {
    const { code = '', errno = '' } = Coded.safeParse(error).data ?? {};
    throw new WorkerError(reasons[errno] ?? reasons[code] ?? otherwise);
  };
}

/** Tells from a failed login whether the password is right, or throws. A user's limit is checked after its password. */
export function isPasswordRight(error: unknown): boolean {
  if (hasReason(error, 'issuer-denied')) return false;
  if (hasReason(error, 'connection-limit')) return true;
  throw error;
}
