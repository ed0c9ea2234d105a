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
  return address === null || (user === undefined && !hasOneLogin)
    ? undefined
    : idAt(address, server?.port, user);
}

function idAt(
  { protocol, hostname, port, pathname }: URL,
  defaultPort: number | undefined,
  user = 'default',
): string {
  // A database's users belong to its server, and not to the database in the URL.
  const place = protocol.startsWith('http') ? `${port}${pathname.replace(/\/$/, '')}` : port || defaultPort;
  return `${hostname.replace(/\.svc(?:\.cluster\.local)?$/, '')}:${place} ${user}`;
}
