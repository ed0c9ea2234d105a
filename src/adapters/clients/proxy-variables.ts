/** Reads proxy settings as Go's clients do. Only a person's own connections follow the variables. */

import { BlockList, isIP } from 'node:net';
import querystring from 'node:querystring';
import { bareHost, isProxyUrl, isServiceHost, type OutboundProxy } from './proxy.ts';

const loopback = 'localhost,127.0.0.0/8,::1';

/** Stands for an invalid setting that must fail, and not lead to a direct connection. */
export const invalidProxy: OutboundProxy = { url: '', coversServices: true };

/** Parses a proxy's URL, or its host and port. Returns undefined if the setting is empty or invalid. */
export function readProxySetting(setting = ''): OutboundProxy | undefined {
  const parsed = URL.parse(setting.includes('://') ? setting : `http://${setting}`);
  const url = `${parsed?.protocol}//${parsed?.host}`;
  if (parsed === null || !isProxyUrl(url)) return undefined;
  const credentials = (): string => querystring.unescape(`${parsed.username}:${parsed.password}`);
  return { url, coversServices: true, ...(parsed.username !== '' && { credentials }) };
}

export interface ProxyOptions {
  /** The name of a variable that takes the place of the usual ones, including `NO_PROXY`. */
  readonly override?: string | undefined;
  readonly skipsVerification?: boolean | undefined;
}

/**
 * Returns the proxy for a URL, or undefined if the connection is direct.
 *
 * Release 0.6.0 only followed an HTTP proxy in `HTTPS_PROXY`, and not to a Service. If TLS verifies the server, any
 * other proxy is a fallback, so that a leftover variable can't break a setup that worked.
 */
export function proxyFromVariables(
  address: string,
  env: NodeJS.ProcessEnv,
  options: ProxyOptions = {},
): OutboundProxy | undefined {
  const target = URL.parse(address);
  if (target === null) return undefined;
  const required = requiredProxy(address, env, options);
  if (required !== undefined) return required;
  const usual = readVariable(env, findUsualVariable(target, env));
  const first = usual?.url.startsWith('http') && !isServiceHost(target.hostname) ? usual : undefined;
  const proxy = readVariable(env, options.override) ?? usual;
  return proxy === undefined || proxy === first ? first : { ...proxy, fallbackFor: { proxy: first } };
}

/**
 * Returns the proxy for a server that TLS doesn't verify. Threat: on any other route, the address may lead to another
 * server, which would get the token. So an invalid setting gives a proxy that always fails.
 */
export function requiredProxy(
  address: string,
  env: NodeJS.ProcessEnv,
  { override, skipsVerification }: ProxyOptions,
): OutboundProxy | undefined {
  const target = URL.parse(address);
  const isVerified =
    target?.protocol === 'https:' && !skipsVerification && env['NODE_TLS_REJECT_UNAUTHORIZED'] !== '0';
  if (target === null || isVerified) return undefined;
  const variable = override ?? findUsualVariable(target, env);
  if (variable === undefined) return undefined;
  return readVariable(env, variable) ?? { ...invalidProxy, variable };
}

function readVariable(env: NodeJS.ProcessEnv, variable: string | undefined): OutboundProxy | undefined {
  const proxy = variable === undefined ? undefined : readProxySetting(env[variable]);
  return proxy && { ...proxy, variable };
}

function findUsualVariable(target: URL, env: NodeJS.ProcessEnv): string | undefined {
  const exceptions = `${loopback},${env['NO_PROXY'] || env['no_proxy'] || ''}`
    .toLowerCase()
    .split(/[\s,]+/)
    .filter(Boolean);
  if (exceptions.some((each) => isExcepted(target, each))) return undefined;
  const name = target.protocol === 'https:' ? 'HTTPS_PROXY' : 'HTTP_PROXY';
  const variable = [name, name.toLowerCase()].find((each) => env[each]);
  return variable && env[variable]?.trim() ? variable : undefined;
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
