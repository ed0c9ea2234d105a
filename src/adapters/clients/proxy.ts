/** Opens connection pools that tunnel through an HTTP proxy. */

import type { Socket } from 'node:net';
import { callbackify } from 'node:util';
import { Agent, buildConnector, Client, type Dispatcher } from 'undici';
import { proxyErrorCodes } from '../../core/connection-errors.ts';
import { type TlsSettings, tlsOptions } from './tls.ts';

export interface HttpProxy {
  readonly url: string;
  /** Returns `USERNAME:PASSWORD`. */
  readonly credentials?: (() => string) | undefined;
}

const timeoutMs = 5_000;

/**
 * Returns a pool whose connections go through the proxy, except those to Kubernetes Services. `tls` applies to the
 * server, not to the proxy. undici's ProxyAgent isn't used, because its errors don't tell the proxy from the server.
 */
export function openProxyPool(
  proxy: HttpProxy,
  options: Agent.Options = {},
  tls: TlsSettings = {},
): Dispatcher {
  const connector = buildConnector({ timeout: timeoutMs, ...tlsOptions(tls), allowH2: false });
  const open = (target: buildConnector.Options): Promise<Socket> =>
    new Promise((resolve, reject) => {
      connector(target, (error, socket) => (error === null ? resolve(socket) : reject(error)));
    });
  async function connect(target: buildConnector.Options): Promise<Socket> {
    if (isServiceHost(target.hostname)) return open(target);
    const isTls = target.protocol === 'https:';
    const defaultPort = isTls ? ':443' : ':80';
    const httpSocket = await openTunnel(proxy, `${target.host}${target.port ? '' : defaultPort}`);
    return isTls ? open({ ...target, httpSocket }) : httpSocket;
  }
  return new Agent({
    ...options,
    allowH2: false,
    connect: callbackify(connect) as unknown as buildConnector.connector,
  });
}

function isServiceHost(hostname: string): boolean {
  return /\.svc(?:\.cluster\.local)?\.?$/.test(hostname);
}

async function openTunnel({ url, credentials }: HttpProxy, host: string): Promise<Socket> {
  const login = credentials && {
    'proxy-authorization': `Basic ${Buffer.from(credentials()).toString('base64')}`,
  };
  const client = new Client(new URL(url).origin, {
    allowH2: false,
    connectTimeout: timeoutMs,
    headersTimeout: timeoutMs,
  });
  const response = await client.connect({ path: host, headers: { host, ...login } }).catch(() => undefined);
  client.close().catch(() => undefined);
  if (response === undefined) throw tunnelError(proxyErrorCodes.unreachable);
  const socket = response.socket.on('error', () => undefined) as Socket;
  if (response.statusCode === 200) return socket;
  socket.destroy();
  throw tunnelError(response.statusCode === 407 ? proxyErrorCodes.login : proxyErrorCodes.refused);
}

function tunnelError(code: string): Error {
  return Object.assign(new Error('the proxy opened no tunnel'), { code });
}
