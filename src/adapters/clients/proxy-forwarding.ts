/** Has an HTTP proxy forward plain HTTP requests if it allows no tunnel. Many proxies only allow tunnels to port 443. */

import { Agent, type Dispatcher, Pool } from 'undici';
import { bareHost, loginHeaders, type OutboundProxy, openTunnel, proxyTlsOptions } from './proxy.ts';

/** Opens a pool whose `connect` option is used for every request that isn't forwarded. */
export function openForwardingPool(
  proxy: OutboundProxy,
  options: Agent.Options,
  timeoutMs: number,
): Dispatcher {
  const { origin } = new URL(proxy.url);
  const connect = { ...proxyTlsOptions(proxy), timeout: timeoutMs };
  const pool = new Agent({
    ...options,
    factory: (to, given: Pool.Options) => new Pool(to, to === origin ? { ...given, connect } : given),
  });
  const forwarded = (request: Dispatcher.DispatchOptions, server: URL) => ({
    ...request,
    origin,
    servername: connect.servername,
    path: server.origin + request.path,
    headers: { ...(request.headers as Record<string, string>), host: server.host, ...loginHeaders(proxy) },
  });
  /** Rejects if neither way works. The trial request has no token. */
  const needsForwarding = async (server: URL): Promise<boolean> => {
    const to = { host: bareHost(server.hostname), port: Number(server.port || 80) };
    const tunnel = await openTunnel(proxy, to, timeoutMs).catch(() => undefined);
    tunnel?.destroy();
    if (tunnel !== undefined) return false;
    const trial = { method: 'HEAD', path: '/', headersTimeout: timeoutMs };
    const { statusCode } = await pool.request(forwarded(trial, server));
    if (statusCode === 407 || statusCode >= 500) throw new Error('the proxy didn’t forward the request');
    return true;
  };
  let choice: Promise<boolean> | undefined;
  return pool.compose((dispatch) => (request, handler) => {
    const server = new URL(request.origin ?? '');
    if (server.protocol !== 'http:') return dispatch(request, handler);
    choice ??= needsForwarding(server).catch(() => {
      choice = undefined;
      // The tunnel's error says what is wrong with the proxy.
      return false;
    });
    void choice.then((forwards) => dispatch(forwards ? forwarded(request, server) : request, handler));
    return true;
  });
}
