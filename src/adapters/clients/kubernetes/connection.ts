/** Keeps the pooled, authenticated connection to the API server. */

import type { AgentOptions } from 'node:https';
import { isDeepStrictEqual } from 'node:util';
import { type Cluster, HttpMethod, KubeConfig, RequestContext } from '@kubernetes/client-node';
import { type Dispatcher, ProxyAgent } from 'undici';
import type { Clock } from '../../../core/clock.ts';
import { openPool, withHeaders } from '../pool.ts';
import type { OutboundProxy } from '../proxy.ts';
import { invalidProxy, readProxySetting } from '../proxy-variables.ts';
import type { KubeconfigUser } from './kubeconfig-users.ts';
import { TokenFile } from './token-file.ts';

/** The connection pool and the token that requests and watches share. */
export interface Connection {
  /** Watches get their headers from this configuration too. All traffic goes through one dispatcher. */
  readonly config: KubeConfig;
  readonly server: string;
  /** Headers and dispatcher for one request. Throws if a token or certificate file can't be read. */
  authorise(): Promise<{
    readonly headers: Readonly<Record<string, string>>;
    readonly dispatcher: Dispatcher;
  }>;
  /** To be called when the server refuses the token, so that the next request reads it again. */
  forgetToken(): void;
  close(): Promise<void>;
}

/**
 * Opens the connection, and makes client-node reuse it. By default, client-node creates an undici Agent for every
 * request that has a CA, so each request needs its own TLS handshake. This replaces its `createDispatcher` with one
 * that caches the Agent. `proxy` applies unless the kubeconfig has a `proxy-url`.
 */
export function openConnection(
  config: KubeConfig,
  clock: Clock,
  userAgent: string,
  proxy?: OutboundProxy,
): Connection {
  const pools = new Pools(config, proxy);
  const authenticate = config.applySecurityAuthentication.bind(config);
  config.applySecurityAuthentication = async (context) => {
    await authenticate(context);
    context.setHeaderParam('user-agent', userAgent);
  };
  Reflect.set(config, 'createDispatcher', pools.dispatcher.bind(pools));
  const tokens = new TokenFile(clock);
  config.addAuthenticator(tokens);
  const server = config.getCurrentCluster()?.server ?? '';
  return {
    config,
    server,
    async authorise() {
      const context = new RequestContext(`${server}/`, HttpMethod.GET);
      await config.applySecurityAuthentication(context);
      return {
        headers: context.getHeaders(),
        dispatcher: context.getDispatcher() ?? pools.plain(),
      };
    },
    forgetToken: () => tokens.forget(),
    close: () => pools.close(),
  };
}

/**
 * Keeps idle connections open for longer than undici's default of 4 s, with which every rotation would need a new
 * handshake. The limits stay below the 90 s after which the API server closes idle connections.
 */
const timeouts = { keepAliveTimeout: 30_000, keepAliveMaxTimeout: 60_000, connectTimeout: 10_000 };

class Pools {
  readonly #config: KubeConfig;
  readonly #proxy: OutboundProxy | undefined;
  #closed = false;
  #pool: { readonly options: unknown; readonly dispatcher: Dispatcher } | undefined;

  constructor(config: KubeConfig, proxy: OutboundProxy | undefined) {
    this.#config = config;
    this.#proxy = proxy;
  }

  /**
   * The pool for these certificates. When the CA or the client certificate changes on disk, a new pool
   * replaces the old one, which closes after its last request.
   */
  dispatcher(cluster: Cluster | null, options: AgentOptions): Dispatcher {
    const dispatcherOptions = this.#config.createDispatcherOptions(cluster, options);
    if (
      this.#pool !== undefined &&
      (this.#closed || isDeepStrictEqual(this.#pool.options, dispatcherOptions))
    )
      return this.#pool.dispatcher;
    void this.#pool?.dispatcher.close().catch(() => undefined);
    this.#pool = { options: dispatcherOptions, dispatcher: this.#open(cluster, options) };
    return this.#pool.dispatcher;
  }

  #open(
    cluster: Cluster | null,
    { ca, cert, key, servername, rejectUnauthorized }: AgentOptions,
  ): Dispatcher {
    const user: KubeconfigUser | null = this.#config.getCurrentUser();
    // client-node can't send a header twice, and each impersonated group needs its own.
    const added = user?.impersonation;
    const headers = added && (() => added);
    const { proxyUrl, server = '' } = cluster ?? {};
    // kubectl asks the proxy to forward plain HTTP, and many proxies allow no tunnel for that.
    if (proxyUrl?.startsWith('http') && server.startsWith('http:'))
      return withHeaders(new ProxyAgent(proxyUrl), { headers });
    const proxy = proxyUrl ? (readProxySetting(proxyUrl) ?? invalidProxy) : this.#proxy;
    const tls = {
      ca,
      client: () => ({ cert, key }),
      serverName: servername,
      skipsVerification: rejectUnauthorized === false,
    };
    return openPool({ tls, proxy, headers }, timeouts);
  }

  plain(): Dispatcher {
    return this.dispatcher(this.#config.getCurrentCluster(), {});
  }

  /** Closes the pool. Later requests fail immediately. */
  async close(): Promise<void> {
    await (this.#pool?.dispatcher ?? this.plain()).destroy();
    this.#closed = true;
  }
}
