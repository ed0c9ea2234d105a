/** Interprets the error codes of failed network connections. */

import { z } from 'zod';

/** The codes for a tunnel that a proxy didn't open. */
export const proxyErrorCodes = {
  unreachable: 'PROXY_UNREACHABLE',
  invalid: 'PROXY_INVALID',
  login: 'PROXY_LOGIN_FAILED',
  refused: 'PROXY_REFUSED',
} as const;

export class TunnelError extends Error {
  override readonly name = 'TunnelError';
  readonly code: string;
  /** The environment variable that the proxy came from. */
  readonly variable: string | undefined;

  constructor(code: string, variable: string | undefined) {
    super('the proxy opened no tunnel');
    this.code = code;
    this.variable = variable;
  }
}

/** Descriptions of the error codes for a failed connection attempt. Each is worded to follow the server's name. */
const connectErrors: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'refused the connection',
  ENOTFOUND: 'couldn’t be found in DNS',
  EAI_AGAIN: 'couldn’t be looked up in DNS',
  EHOSTUNREACH: 'is unreachable',
  ENETUNREACH: 'is unreachable',
  EACCES: 'is unreachable',
  UND_ERR_CONNECT_TIMEOUT: 'didn’t accept the connection in time',
  ERR_SSL_WRONG_VERSION_NUMBER: 'doesn’t use TLS at this address',
  ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED: 'requires a client certificate',
  [proxyErrorCodes.invalid]: 'is behind a proxy whose URL isn’t valid',
  [proxyErrorCodes.unreachable]: 'is behind a proxy that didn’t respond',
  [proxyErrorCodes.login]: 'is behind a proxy that requires valid credentials',
  [proxyErrorCodes.refused]: 'is behind a proxy that refused or failed to connect to it',
};

/**
 * These codes don't prove that nothing was sent: they can also end an open connection, if the network route is lost.
 */
const routeCodes: readonly string[] = ['EHOSTUNREACH', 'ENETUNREACH', 'EACCES'];

/**
 * Matches the codes for a certificate that Node rejected before anything was sent. Other OpenSSL codes (ERR_SSL_…)
 * can also come from open connections.
 */
const certificateCode = /^(?:CERT_|DEPTH_ZERO|SELF_SIGNED|UNABLE_TO_|ERR_TLS_|HOSTNAME_MISMATCH|INVALID_CA)/;

/** Whether an error with this code means that no connection was made, so that nothing was sent. */
export function isUnsentCode(code: string, syscall: unknown): boolean {
  if (routeCodes.includes(code)) return syscall === 'connect';
  return Object.hasOwn(connectErrors, code) || certificateCode.test(code);
}

/**
 * Describes a connection error in words that follow the server's name. It never reads the error's
 * message.
 */
export function describeConnectionError(error: unknown): {
  readonly isUnsent: boolean;
  readonly why: string;
} {
  // Every address of the host name was tried. Report the first failure.
  if (error instanceof AggregateError) return describeConnectionError(error.errors[0]);
  const code = codeOf(error);
  const syscall = error instanceof Error && 'syscall' in error ? error.syscall : undefined;
  const source = error instanceof TunnelError && error.variable ? ` (set in ${error.variable})` : '';
  return { isUnsent: code !== undefined && isUnsentCode(code, syscall), why: describeCode(code) + source };
}

/** Whether the server has no TLS at this address, or an untrusted certificate. */
export function isTlsFailure(error: unknown): boolean {
  const code = codeOf(error) ?? '';
  return code.startsWith('ERR_SSL_') || certificateCode.test(code);
}

/** Returns why Node rejected the server's certificate, or undefined for any other error. */
export function certificateProblemOf(error: unknown): 'expired' | 'untrusted' | undefined {
  const code = codeOf(error) ?? '';
  if (code === 'CERT_HAS_EXPIRED') return 'expired';
  return certificateCode.test(code) && code !== 'ERR_TLS_HANDSHAKE_TIMEOUT' ? 'untrusted' : undefined;
}

/** The host names and IP addresses of a certificate that Node rejected for its name. The server chose this text. */
export function certificateNamesOf(error: unknown): string[] | undefined {
  if (codeOf(error) !== 'ERR_TLS_CERT_ALTNAME_INVALID') return undefined;
  const { data } = z.object({ cert: z.object({ subjectaltname: z.string() }) }).safeParse(error);
  const names = data?.cert.subjectaltname.match(/(?<=(?:^|, )(?:DNS|IP Address):)[\w*.:-]{1,253}(?=, |$)/g);
  return names?.slice(0, 40);
}

/** Whether the host answered that nothing listens at the port. */
export function isRefusedConnection(error: unknown): boolean {
  return codeOf(error) === 'ECONNREFUSED';
}

function codeOf(error: unknown): string | undefined {
  if (!(error instanceof Error) || error.name === 'AbortError' || error.name === 'TimeoutError')
    return undefined;
  if (!('code' in error) || typeof error.code !== 'string') return undefined;
  return /^[A-Z0-9_]{2,60}$/.test(error.code) && !error.code.startsWith('UND_ERR_ABORT')
    ? error.code
    : undefined;
}

function describeCode(code: string | undefined): string {
  if (code === undefined) return 'didn’t respond in time';
  const known = connectErrors[code];
  if (known !== undefined) return known;
  if (certificateCode.test(code)) return `presented an untrusted certificate (${code})`;
  return code.endsWith('_TIMEOUT') ? 'didn’t respond in time' : 'closed the connection without responding';
}
