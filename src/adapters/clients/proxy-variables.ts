/** Reads `HTTPS_PROXY` and `NO_PROXY` as kubectl does. Only commands without a configuration use them. */

import { BlockList, isIP } from 'node:net';
import type { HttpProxy } from './proxy.ts';

const loopback = 'localhost,127.0.0.0/8,::1';

/** Returns the proxy for an HTTPS URL, or undefined if the connection is direct. */
export function proxyFromVariables(address: string, env: NodeJS.ProcessEnv): HttpProxy | undefined {
  const read = (name: string): string => env[name] || env[name.toLowerCase()] || '';
  const setting = read('HTTPS_PROXY');
  const proxy = URL.parse(setting.includes('://') ? setting : `http://${setting}`);
  const target = URL.parse(address);
  if (proxy?.protocol.startsWith('http') !== true || target?.protocol !== 'https:') return undefined;
  const exceptions = `${loopback},${read('NO_PROXY')}`
    .toLowerCase()
    .split(/[\s,]+/)
    .filter(Boolean);
  if (exceptions.some((each) => isExcepted(target, each))) return undefined;
  const credentials = (): string => decodeURIComponent(`${proxy.username}:${proxy.password}`);
  return { url: proxy.origin, ...(proxy.username !== '' && { credentials }) };
}

function isExcepted({ hostname, port }: URL, exception: string): boolean {
  const host = hostname.replace(/^\[|\]$/g, '');
  if (exception.includes('/')) return isInRange(host, exception);
  const suffix = exception.replace(/^\*?\.?/, '.');
  const names = [host, `${hostname}:${port || 443}`];
  return exception === '*' || names.some((name) => name === exception || name.endsWith(suffix));
}

function isInRange(host: string, range: string): boolean {
  const [network = '', bits] = range.split('/');
  const family = isIP(host) === 6 ? 'ipv6' : 'ipv4';
  try {
    const list = new BlockList();
    list.addSubnet(network, Number(bits), family);
    return list.check(host, family);
  } catch {
    // The range is invalid, or belongs to the other address family.
    return false;
  }
}
