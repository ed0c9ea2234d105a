/** Reads proxy settings as Go's clients do. Only commands without a configuration follow the variables. */

import { BlockList, isIP } from 'node:net';
import querystring from 'node:querystring';
import { bareHost, isProxyUrl, isServiceHost, type OutboundProxy } from './proxy.ts';

const loopback = 'localhost,127.0.0.0/8,::1';

/** Parses a proxy's URL, or its host and port. Returns undefined if the setting is empty or invalid. */
export function readProxySetting(setting = ''): OutboundProxy | undefined {
  const parsed = URL.parse(setting.includes('://') ? setting : `http://${setting}`);
  const url = `${parsed?.protocol}//${parsed?.host}`;
  if (parsed === null || !isProxyUrl(url)) return undefined;
  const credentials = (): string => querystring.unescape(`${parsed.username}:${parsed.password}`);
  return { url, coversServices: true, ...(parsed.username !== '' && { credentials }) };
}

/**
 * Returns the proxy for a URL, or undefined if the connection is direct. `override` takes the place of the usual
 * variables, including `NO_PROXY`.
 *
 * Release 0.6.0 only followed an HTTP proxy in `HTTPS_PROXY`, and not to a Service. Any other proxy is a fallback, so
 * that a leftover variable can't break a setup that worked.
 */
export function proxyFromVariables(
  address: string,
  env: NodeJS.ProcessEnv,
  override?: string,
): OutboundProxy | undefined {
  const target = URL.parse(address);
  if (target === null) return undefined;
  const usual = usualProxy(target, env);
  const isFirst =
    target.protocol === 'https:' && usual?.url.startsWith('http') && !isServiceHost(target.hostname);
  const first = isFirst ? usual : undefined;
  const proxy = readProxySetting(override) ?? usual;
  return proxy === undefined || proxy === first ? first : { ...proxy, fallbackFor: { proxy: first } };
}

function usualProxy(target: URL, env: NodeJS.ProcessEnv): OutboundProxy | undefined {
  const read = (name: string): string => env[name] || env[name.toLowerCase()] || '';
  const exceptions = `${loopback},${read('NO_PROXY')}`
    .toLowerCase()
    .split(/[\s,]+/)
    .filter(Boolean);
  if (exceptions.some((each) => isExcepted(target, each))) return undefined;
  return readProxySetting(read(target.protocol === 'https:' ? 'HTTPS_PROXY' : 'HTTP_PROXY'));
}

function isExcepted({ protocol, hostname, port }: URL, exception: string): boolean {
  const host = bareHost(hostname);
  if (exception.includes('/')) return isInRange(host, exception);
  const suffix = exception.replace(/^\*?\.?/, '.');
  const names = [host, `${hostname}:${port || (protocol === 'https:' ? 443 : 80)}`];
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
