/** Takes a URL or a host apart. Literal text only leaves this file as a validated host, port or name. */

import {
  literalOf,
  markParts,
  type Parts,
  type StoredKey,
  wholeKeyOf,
} from '../../../core/ports/topology.ts';
import { isValueInsteadOfName } from '../../../core/value-shapes.ts';

export interface Address {
  readonly scheme?: string | undefined;
  /** Absent if it is in Vault, or isn't one host. */
  readonly host?: string | undefined;
  readonly port?: number | undefined;
  /** The segments up to the first that isn't a name. */
  readonly path: readonly string[];
  readonly user?: Parts | undefined;
  /** A literal password is dropped. */
  readonly password?: StoredKey | undefined;
  readonly sslMode?: string | undefined;
}

export function isHostName(text: string): boolean {
  return /^[a-z\d](?:[a-z\d.-]{0,251}[a-z\d])?$/.test(text);
}

/** Returns the text if it is a plain name, such as that of a database. */
export function asName(parts: Parts | undefined): string | undefined {
  const text = asIdentifier(parts);
  return text === undefined || isValueInsteadOfName(text) ? undefined : text;
}

/** Like `asName`, for the ID of a client or a key, which may be random. */
export function asIdentifier(parts: Parts | undefined): string | undefined {
  return /^\w[\w.@+-]{0,127}$/.exec(literalOf(parts)?.trim() ?? '')?.[0];
}

export function asPort(parts: Parts | undefined): number | undefined {
  const port = Number(/^\d{1,5}$/.exec(literalOf(parts) ?? '')?.[0]);
  return port > 0 && port < 65_536 ? port : undefined;
}

/** The login ends at the last `@`, because a password may contain any character. */
const urlPattern = /^(?:(?:[a-z\d]+:)?([a-z][a-z\d+]*):\/\/)?(?:(.*)@)?([^/?#]*)([^?#]*)(?:\?([^#]*))?/is;

/** Whatever can't be told for certain is absent. */
export function parseAddress(value: Parts = []): Address {
  const { text, partsOf } = markParts(value);
  if (text.length > 2_000) return { path: [] };
  const [, scheme, login = '', authority = '', path = '', query = ''] = urlPattern.exec(text.trim()) ?? [];
  // Here the `@` may be in a password in the query, whose end would pass for the host.
  if (/\?.*=/s.test(login)) return { path: [] };
  const segments = path.split('/').flatMap((each) => (each === '' ? [] : [asName(partsOf(each))]));
  return {
    scheme: scheme?.toLowerCase().replace(/\+.*/, ''),
    ...parseAuthority(authority, partsOf),
    path: segments.slice(0, [...segments, undefined].indexOf(undefined)).flatMap((each) => each ?? []),
    ...parseLogin(withoutBareSecret(scheme, login), query, partsOf),
  };
}

/** Before the `@`, a word without a colon is a user for a database, but may be a password or a token elsewhere. */
function withoutBareSecret(scheme: string | undefined, login: string): string {
  return login.includes(':') || /^(?:postgres|mysql|mariadb)/i.test(scheme ?? '') ? login : '';
}

function parseLogin(
  login: string,
  query: string,
  partsOf: (piece: string) => Parts,
): Pick<Address, 'user' | 'password' | 'sslMode'> {
  const parameter = (name: string): Parts | undefined => {
    const found = new RegExp(`(?:^|&)${name}=([^&]*)`, 'i').exec(query)?.[1];
    return found === undefined ? undefined : partsOf(found);
  };
  const [, user, password] = /^([^:]*)(?::(.*))?$/s.exec(login) ?? [];
  return {
    user: user ? partsOf(user) : parameter('user'),
    password: wholeKeyOf(password === undefined ? parameter('password') : partsOf(password)),
    sslMode: asName(parameter('ssl_?mode')),
  };
}

function parseAuthority(text: string, partsOf: (piece: string) => Parts): Pick<Address, 'host' | 'port'> {
  const [name = '', port, another] = text.split(':');
  const host = literalOf(partsOf(name))?.toLowerCase().replace(/\.$/, '') ?? '';
  const number = asPort(partsOf(port ?? ''));
  const isBroken = port !== undefined && number === undefined && literalOf(partsOf(port)) !== undefined;
  return isHostName(host) && !isBroken && another === undefined ? { host, port: number } : {};
}
