/** Tells whether two checks name the same login. */

import { findProductByLoginType } from './products.ts';

interface NamedLogin {
  readonly type: string;
  readonly url?: string | undefined;
  readonly user?: string | undefined;
}

/** Equal for one login, however its URL is spelled. Undefined if the server may have many such credentials. */
export function loginIdOf({ type, url = '', user }: NamedLogin): string | undefined {
  const { server, keys } = findProductByLoginType(type) ?? {};
  const hasOneLogin = type !== 's3' && keys?.served !== undefined;
  const address = URL.parse(url);
  if (!address?.hostname || (user === undefined && !hasOneLogin)) return undefined;
  const host = address.hostname.replace(/\.svc(?:\.cluster\.local)?$/, '');
  const isHttp = address.protocol.startsWith('http');
  // A database's users belong to its server, and not to the database in the URL.
  const place = isHttp
    ? `${address.port}${address.pathname.replace(/\/$/, '')}`
    : address.port || server?.port;
  return `${host}:${place} ${user ?? 'default'}`;
}
