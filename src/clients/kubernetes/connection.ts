/** Keeps the pooled, authenticated connection to the API server. */

import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { AgentOptions } from 'node:https';
import { delimiter } from 'node:path';
import { type Cluster, HttpMethod, KubeConfig, RequestContext, type User } from '@kubernetes/client-node';
import { Agent, type buildConnector, type Dispatcher } from 'undici';
import type { Clock } from '../../core/call.ts';
import { ChatelaineError } from '../../core/errors.ts';
import type { Log } from '../../core/log.ts';
import { trimEndSlashes } from '../../core/text.ts';
import { clockSkew } from '../../ports/doctor.ts';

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
 * Makes client-node reuse connections. By default it creates an undici Agent for every request that has a CA,
 * so a hundred GETs took a hundred TLS handshakes. Our `createDispatcher` has a cache instead.
 */
export function openConnection(config: KubeConfig, clock: Clock, userAgent: string): Connection {
  const pools = new Pools(config);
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

type CreateDispatcher = (cluster: Cluster | null, options: AgentOptions) => Dispatcher | undefined;

/**
 * The API server closes idle connections after 90 s. With undici's default of 4 s, every rotation would need a new
 * handshake. HTTP/2 is off because Node 24.21 has been seen to write empty HTTP/2 frames endlessly, which hung the
 * bot.
 */
const keepAlive = { keepAliveTimeout: 30_000, keepAliveMaxTimeout: 60_000, allowH2: false };

class Pools {
  readonly #config: KubeConfig;
  readonly #createDispatcher: CreateDispatcher;
  #closed = false;
  #pool: { readonly key: string; readonly dispatcher: Dispatcher } | undefined;

  constructor(config: KubeConfig) {
    this.#config = config;
    const createDispatcher = Reflect.get(config, 'createDispatcher') as CreateDispatcher;
    this.#createDispatcher = createDispatcher.bind(config);
  }

  /**
   * The pool for these certificates. When the CA or the client certificate changes on disk, a new pool
   * replaces the old one, which closes after its last request.
   */
  dispatcher(cluster: Cluster | null, options: AgentOptions): Dispatcher {
    const dispatcherOptions = this.#config.createDispatcherOptions(cluster, options);
    const key = createHash('sha256').update(JSON.stringify(dispatcherOptions)).digest('hex');
    if (this.#pool !== undefined && (this.#closed || this.#pool.key === key)) return this.#pool.dispatcher;
    void this.#pool?.dispatcher.close().catch(() => undefined);
    const dispatcher =
      dispatcherOptions.type === 'agent'
        ? new Agent({ connect: dispatcherOptions.connect as buildConnector.BuildOptions, ...keepAlive })
        : (this.#createDispatcher(cluster, options) ?? new Agent(keepAlive));
    this.#pool = { key, dispatcher };
    return dispatcher;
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

/** A smaller skew doesn't affect anything that relies on wall-clock time. */
const toleratedSkewMs = 5_000;

/**
 * The API server's wall clock, taken from the `Date` header of its responses. Bot pods store times for each other, so
 * a pod whose machine is an hour off would drop requests as too old, expire links early and miscount rotations.
 */
export class ServerClock implements Clock {
  readonly #machine: Clock;
  readonly #log: Log;
  #aheadMs = 0;

  constructor(machine: Clock, log: Log) {
    this.#machine = machine;
    this.#log = log;
  }

  now(): number {
    return this.#machine.now() + this.#aheadMs;
  }

  monotonic(): number {
    return this.#machine.monotonic();
  }

  sleep(milliseconds: number, signal?: AbortSignal): Promise<void> {
    return this.#machine.sleep(milliseconds, signal);
  }

  /** Call this before sending a request, and pass the response's `Date` header to the returned function. */
  startReading(): (date: unknown) => void {
    const before = this.#machine.now();
    return (date) => {
      const server = typeof date === 'string' ? Date.parse(date) : Number.NaN;
      const sent = { before, after: this.#machine.now() };
      // Compared with the corrected clock: readings differ by a second and by each request's duration.
      const errorMs = clockSkew({ ...sent, server: server - this.#aheadMs });
      if (Math.abs(errorMs) > toleratedSkewMs) this.#adjust(clockSkew({ ...sent, server }));
    };
  }

  #adjust(skewMs: number): void {
    const aheadMs = Math.abs(skewMs) > toleratedSkewMs ? skewMs : 0;
    this.#aheadMs = aheadMs;
    if (aheadMs === 0) this.#log.info({}, 'the clock agrees with the API server’s again');
    else this.#log.warn({ ms: aheadMs }, 'the clock differs from the API server’s, which is used instead');
  }
}

const authProviderName = 'chatelaine-token-file';

/** Well below ten minutes, the shortest token lifetime. The kubelet replaces a token after 80% of its lifetime. */
const tokenCacheMs = 20_000;

/**
 * Rereads the token file, because the kubelet replaces the token. client-node's own reader does so only once
 * a minute, keeps a refused token until then, and sends the file's trailing line break as part of the token.
 */
export class TokenFile {
  readonly #clock: Clock;
  #token: { readonly text: string; readonly file: string; readonly readAt: number } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  isAuthProvider(user: User): boolean {
    return (user.authProvider as { readonly name?: string } | undefined)?.name === authProviderName;
  }

  /** Throws if the file can't be read. */
  async applyAuthentication(user: User, options: { headers?: unknown }): Promise<void> {
    const { file } = (user.authProvider as { readonly config: { readonly file: string } }).config;
    options.headers = { ...(options.headers as object), Authorization: `Bearer ${this.#read(file)}` };
  }

  forget(): void {
    this.#token = undefined;
  }

  #read(file: string): string {
    const now = this.#clock.monotonic();
    if (this.#token === undefined || this.#token.file !== file || now - this.#token.readAt > tokenCacheMs) {
      this.#token = { text: readFileSync(file, 'utf8').trim(), file, readAt: now };
    }
    return this.#token.text;
  }
}

/** How to reach the API server. */
export type ClusterAccess =
  /** In a pod, with its ServiceAccount. */
  | { readonly how: 'in-cluster' }
  /** Like kubectl, with the current context or the named one. `file` may name several, as KUBECONFIG does: `one:other`. */
  | { readonly how: 'kubeconfig'; readonly file: string; readonly context?: string }
  /** By URL. Plain HTTP is allowed only on loopback. */
  | {
      readonly how: 'server';
      readonly server: string;
      readonly tokenFile?: string;
      readonly caFile?: string;
    };

/** Throws config-invalid if something can't be read. Sends no request yet. */
export function loadKubeConfig(access: ClusterAccess): KubeConfig {
  const config = new KubeConfig();
  if (access.how === 'kubeconfig') loadKubeconfigFile(config, access);
  else if (access.how === 'in-cluster') loadInCluster(config);
  else loadAddress(config, access);
  return config;
}

function loadKubeconfigFile(
  config: KubeConfig,
  { file, context }: ClusterAccess & { how: 'kubeconfig' },
): void {
  const [first = '', ...others] = file.split(delimiter).filter((each) => each !== '');
  try {
    config.loadFromFile(first);
    for (const other of others) {
      const more = new KubeConfig();
      more.loadFromFile(other);
      config.mergeConfig(more, true);
    }
  } catch {
    throw invalid('the kubeconfig can not be read');
  }
  if (context !== undefined) config.setCurrentContext(context);
  if (config.getCurrentCluster() === null || config.getCurrentUser() === null) {
    const which = context === undefined ? 'its current context' : 'the context that is configured';
    throw invalid(`the kubeconfig has no cluster and user for ${which}`);
  }
}

function invalid(wrong: string): ChatelaineError {
  return new ChatelaineError({
    code: 'config-invalid',
    doing: 'reading how to reach Kubernetes',
    wrong,
    state: 'Nothing was started.',
    next: 'Correct the kubernetes section of the configuration.',
  });
}

const serviceAccountFolder = '/var/run/secrets/kubernetes.io/serviceaccount';

function loadInCluster(config: KubeConfig): void {
  config.loadFromCluster();
  const cluster = config.getCurrentCluster();
  if (cluster === null || !URL.canParse(cluster.server) || cluster.server.includes('undefined')) {
    throw invalid('this is not a pod: KUBERNETES_SERVICE_HOST is not set');
  }
  config.loadFromClusterAndUser(cluster, tokenFileUser(`${serviceAccountFolder}/token`));
}

export function tokenFileUser(file: string): User {
  return { name: 'chatelaine', authProvider: { name: authProviderName, config: { file } } };
}

function loadAddress(
  config: KubeConfig,
  { server, tokenFile, caFile }: ClusterAccess & { how: 'server' },
): void {
  if (!URL.canParse(server)) throw invalid("the API server's address is not a URL");
  const { protocol, hostname } = new URL(server);
  const plain = protocol === 'http:';
  // Threat: the token is sent over a network in plaintext.
  if (plain && !/^(?:127(?:\.\d{1,3}){3}|\[::1\]|localhost)$/.test(hostname)) {
    throw invalid("the API server's address must begin with https:// unless it is on loopback");
  }
  config.loadFromClusterAndUser(
    {
      name: 'server',
      server: trimEndSlashes(server),
      // The library requires this for any http address. For https it stays off.
      skipTLSVerify: plain,
      caFile,
    },
    tokenFile === undefined ? { name: 'nobody' } : tokenFileUser(tokenFile),
  );
}
