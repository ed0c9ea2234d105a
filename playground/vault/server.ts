/** Authorizes and routes requests to the mock Vault. */

import { parseDuration } from '../../src/core/time.ts';
import type { Received, Reply } from '../http-stand-in.ts';
import { AccessLogins } from './access.ts';
import { type Auth, handleLogin, handleToken, type KubernetesRole, type ReviewToken } from './auth.ts';
import { DatabaseEngine } from './database-engine.ts';
import type { VaultFaults } from './faults.ts';
import {
  deniedByPolicy,
  emptyNotFound,
  noContent,
  readRequest,
  refuse,
  secondsOf,
  textOf,
  unknownToken,
  type VaultRequest,
  withData,
} from './http.ts';
import { handleKv } from './kv-handlers.ts';
import { KvStore } from './kv-store.ts';
import { capabilitiesOn, isAllowed, loadPolicies, type PolicyRule, parsePolicy } from './policy.ts';
import { prefersPathLimit, type Release, reviewsRenewals } from './release.ts';
import { Replicas } from './replicas.ts';
import { type Token, Tokens } from './tokens.ts';

interface ServerOptions {
  readonly now: () => number;
  readonly release?: Release | undefined;
  readonly clusterId?: string | undefined;
  readonly faults: VaultFaults;
  readonly reviewToken: ReviewToken;
  readonly addressOf: (name: string) => string;
  /** The names of further KV v2 mounts. Every policy grants the same permissions on these mounts as on `kv`. */
  readonly otherMounts: readonly string[];
}

const minute = 60_000;
/** The Kubernetes auth roles that manifests/vault/setup.sh creates. */
const roles: readonly [string, KubernetesRole][] = [
  ...['chatelaine', 'external-secrets'].map((name): [string, KubernetesRole] => [
    name,
    {
      serviceAccount: { namespace: name, name },
      policies: [name],
      ttl: 15 * minute,
      maxTtl: 8 * 60 * minute,
    },
  ]),
  [
    'chatelaine-restore',
    {
      serviceAccount: { namespace: 'chatelaine-worker', name: 'restore' },
      policies: ['chatelaine-restore'],
      ttl: 2 * minute,
      maxTtl: 2 * minute,
    },
  ],
];

/** Holds the state that all nodes share, and handles requests for each node. */
export class VaultServer {
  readonly rootToken: string;
  /** The mount `kv`. */
  readonly store: KvStore;
  /** All KV v2 mounts, by name. */
  readonly mounts: ReadonlyMap<string, KvStore>;
  readonly tokens: Tokens;
  readonly replicas: Replicas;
  readonly policies: Map<string, readonly PolicyRule[]> = loadPolicies();
  readonly faults: VaultFaults;
  readonly #auth: Auth;
  readonly database: DatabaseEngine;
  readonly access: AccessLogins;
  readonly #settings = new Map<string, Readonly<Record<string, unknown>>>();
  readonly #now: () => number;

  constructor(
    count: number,
    { now, faults, reviewToken, addressOf, release, clusterId, otherMounts }: ServerOptions,
  ) {
    this.faults = faults;
    this.#now = now;
    const newStore = (): KvStore => new KvStore(now, () => prefersPathLimit(this.replicas.release));
    this.store = newStore();
    this.mounts = new Map([['kv', this.store], ...otherMounts.map((name) => [name, newStore()] as const)]);
    for (const [name, rules] of this.policies) {
      this.policies.set(name, [...rules, ...otherMounts.flatMap((mount) => rulesForMount(rules, mount))]);
    }
    this.database = new DatabaseEngine(faults, now);
    this.access = new AccessLogins(now);
    this.tokens = new Tokens(now);
    this.replicas = new Replicas(count, addressOf, release, clusterId);
    this.#auth = {
      tokens: this.tokens,
      roles: new Map(roles),
      reviewToken: async (jwt) => (faults.reviewsFail ? undefined : reviewToken(jwt)),
      reviewsRenewals: () => reviewsRenewals(this.replicas.release),
    };
    this.rootToken = this.tokens.create({ policies: ['root'], ttl: 0, displayName: 'root' }).id;
  }

  /** Handles a request as the named node. */
  handle(name: string, received: Received): Promise<Reply> | Reply {
    const request = readRequest(received, (id) => this.tokens.find(id));
    if (request === undefined) return refuse(400, 'error parsing JSON');
    const open = handlePublicSys(this.replicas, name, request, this.faults.standbyLag);
    if (open !== undefined) return open;
    if (this.replicas.find(name).sealed) return refuse(503, 'Vault is sealed');
    // During an election, or if no leader can be elected, standbys redirect to the last leader that they knew.
    // Observed with OpenBao 2.4.
    if (this.replicas.active === undefined) {
      return { status: 307, headers: { location: `${this.replicas.lastActiveAddress}${received.url}` } };
    }
    return this.faults.auditFails ? refuse(500, 'internal error') : this.#serve(name, request);
  }

  #serve(name: string, request: VaultRequest): Promise<Reply> | Reply {
    if (request.path === 'auth/kubernetes/login' && request.operation === 'write') {
      return handleLogin(this.#auth, request);
    }
    const refusal = this.#authorize(request);
    return refusal ?? this.#answer(name, request);
  }

  #authorize({ token, path, body, ...request }: VaultRequest): Reply | undefined {
    if (token === undefined) return unknownToken();
    if (token.policies.includes('root')) return undefined;
    const capability = this.#capabilityFor({ path, operation: request.operation });
    const access = { path, capability, parameters: Object.keys(body) };
    return isAllowed(this.#rulesOf(token), access) ? undefined : deniedByPolicy();
  }

  #storeAt(path: string): KvStore | undefined {
    return this.mounts.get(path.slice(0, Math.max(0, path.indexOf('/'))));
  }

  #rulesOf(token: Token): readonly PolicyRule[] {
    const rules = token.policies.flatMap((name) => this.policies.get(name) ?? []);
    return this.faults.denied ? rules.filter(({ path }) => this.#storeAt(path) === undefined) : rules;
  }

  /**
   * Returns the capability that a request needs. Writing a KV path that has no metadata yet needs `create`. All other
   * writes need `update`.
   */
  #capabilityFor({ path, operation }: Pick<VaultRequest, 'path' | 'operation'>): string {
    if (operation !== 'write') return operation;
    const [, kind, secret] = /^[^/]+\/(data|metadata)\/(.+)$/.exec(path) ?? [];
    const store = kind === undefined ? undefined : this.#storeAt(path);
    return store !== undefined && store.entry(secret ?? '') === undefined ? 'create' : 'update';
  }

  #answer(name: string, request: VaultRequest): Promise<Reply> | Reply {
    const { path, operation, body } = request;
    const store = this.#storeAt(path);
    if (store !== undefined) return this.#answerKv(store, name, request);
    const engine = [this.database, this.access].find((each) => each.answers(path));
    if (engine !== undefined) return engine.answer(request);
    if (/^auth\/token\/(?:lookup|renew|revoke)-self$/.test(path)) return handleToken(this.#auth, request);
    if (path === 'auth/token/create' && operation === 'write') return this.#createToken(body);
    if (path === 'sys/capabilities-self' && operation === 'write') return this.#capabilities(request);
    if (path === 'sys/seal') return handleSeal(this.replicas, name);
    if (path === 'sys/storage/raft/autopilot/state') return withData(this.replicas.autopilot());
    return this.#answerSetting(request);
  }

  /** Reads or writes an admin setting: a policy, a Kubernetes auth role or an audited request header. */
  #answerSetting(request: VaultRequest): Reply {
    const [, kind, name = ''] = settingPath.exec(request.path) ?? [];
    if (kind === undefined) return noRoute(request.path);
    if (request.operation === 'write') return this.#writeSetting(kind, name, request);
    const found = this.#settings.get(request.path);
    if (found !== undefined)
      return withData(kind === headerSettings ? { [name]: found } : { name, ...found });
    return kind === headerSettings ? refuse(400, 'Could not find header in config') : emptyNotFound;
  }

  #writeSetting(kind: string, name: string, { path, body }: VaultRequest): Reply {
    const isRole = kind === 'auth/kubernetes/role';
    if (kind === 'sys/policies/acl') this.policies.set(name, parsePolicy(textOf(body['policy'])));
    if (isRole) this.#auth.roles.set(name, readRole(body));
    this.#settings.set(path, isRole ? describeRole(body) : body);
    return noContent;
  }

  #answerKv(store: KvStore, name: string, request: VaultRequest): Reply {
    const [, kind = '', ...segments] = request.path.split('/');
    const secret = segments.join('/').replace(/\/$/, '');
    const writes = kind === 'data' && (request.operation === 'write' || request.operation === 'patch');
    if (writes && this.faults.conflict > 0) this.#simulateConcurrentWrite(store, secret);
    const lag = name === this.replicas.active ? 0 : this.faults.standbyLag;
    const { product } = this.replicas.release;
    const reply = handleKv(store, {
      ...request,
      kind,
      secret,
      product,
      visibleUntil: this.#now() - lag,
    });
    // Clients compare `deletion_time` with the Date header, so both must come from the same clock.
    const date = new Date(this.#now()).toUTCString();
    if (!writes || this.faults.loseAnswer === 0)
      return 'status' in reply ? { ...reply, headers: { ...reply.headers, date } } : reply;
    this.faults.loseAnswer -= 1;
    return { take: (_response, incoming) => incoming.socket.destroy() };
  }

  #simulateConcurrentWrite(store: KvStore, secret: string): void {
    this.faults.conflict -= 1;
    const entry = store.entry(secret);
    const data = entry?.versions.get(entry.current)?.data ?? { value: 'of somebody else' };
    store.write(secret, { data, cas: entry?.current ?? 0, who: 'somebody else' });
  }

  #capabilities({ token, body, wrapTtl }: VaultRequest): Reply {
    const paths = Array.isArray(body['paths']) ? body['paths'].map(String) : [];
    if (token === undefined || paths.length === 0) return refuse(400, 'paths must be supplied');
    if (wrapTtl !== undefined) return withData(null, 200, { wrap_info: { ttl: wrapTtl / 1000 } });
    const isRoot = token.policies.includes('root');
    const rules = this.#rulesOf(token);
    const on = (path: string): readonly string[] => (isRoot ? ['root'] : capabilitiesOn(rules, path));
    return withData(Object.fromEntries(paths.map((path) => [path, on(path)])));
  }

  #createToken(body: Readonly<Record<string, unknown>>): Reply {
    const ttl = secondsOf(body['ttl']) ?? 0;
    const given = Array.isArray(body['policies']) ? body['policies'].map(String) : ['root'];
    const policies = body['no_default_policy'] === true ? given : [...given, 'default'];
    const token = this.tokens.create({ policies, ttl });
    const auth = {
      client_token: token.id,
      accessor: token.accessor,
      policies,
      token_policies: policies,
      metadata: null,
      lease_duration: ttl / 1000,
      renewable: token.renewable,
      token_type: 'service',
    };
    return withData(null, 200, { auth });
  }
}

function rulesForMount(rules: readonly PolicyRule[], mount: string): readonly PolicyRule[] {
  return rules
    .filter(({ path }) => path.startsWith('kv/'))
    .map((rule) => ({ ...rule, path: mount + rule.path.slice('kv'.length) }));
}

const headerSettings = 'sys/config/auditing/request-headers';

const settingPath = new RegExp(`^(sys/policies/acl|auth/kubernetes/role|${headerSettings})/([\\w.-]+)$`);

function readRole(body: VaultRequest['body']): KubernetesRole {
  const [names = '', namespaces = ''] = ['names', 'namespaces'].map((of) =>
    textOf(body[`bound_service_account_${of}`]),
  );
  return {
    serviceAccount: { namespace: namespaces, name: names },
    policies: textOf(body['token_policies']).split(','),
    ttl: parseDuration(textOf(body['token_ttl'])) || 0,
    maxTtl: parseDuration(textOf(body['token_max_ttl'])) || 0,
  };
}

/** Returns a role as Vault reports it, with comma-separated names as lists and durations in seconds. */
function describeRole(body: VaultRequest['body']): Readonly<Record<string, unknown>> {
  const entries = Object.entries(body).map(([key, value]) => {
    if (key.endsWith('ttl')) return [key, (parseDuration(textOf(value)) || 0) / 1000];
    return [key, /^bound_|policies$/.test(key) ? textOf(value).split(',') : value];
  });
  return Object.fromEntries(entries) as Readonly<Record<string, unknown>>;
}

function noRoute(path: string): Reply {
  return refuse(404, `no handler for route "${path}". route entry not found.`);
}

/**
 * Serves the `sys` paths that need no token, most of which also work while sealed. Returns undefined for other paths.
 */
function handlePublicSys(
  replicas: Replicas,
  name: string,
  request: VaultRequest,
  lag: number,
): Reply | undefined {
  const { path, operation } = request;
  if (path === 'sys/seal-status' && operation === 'read')
    return { status: 200, body: replicas.sealStatus(name) };
  if (path === 'sys/health' && operation === 'read') return replicas.health(name);
  if (path === 'sys/unseal' && operation === 'write') return unseal(replicas, name, request.body);
  if (path === 'sys/leader' && operation === 'read' && !replicas.find(name).sealed) {
    return { status: 200, body: replicas.leader(name, lag) };
  }
  return undefined;
}

function unseal(replicas: Replicas, name: string, body: Readonly<Record<string, unknown>>): Reply {
  const { key, reset } = body;
  if (replicas.find(name).removed) return refuse(500, 'node was removed from a HA cluster');
  if (reset === true) replicas.reset(name);
  else if (typeof key !== 'string' || !/^[A-Za-z0-9+/]{20,}={0,2}$/.test(key)) {
    return refuse(400, "'key' must be a valid hex or base64 string");
  } else if (!replicas.submitKey(name, key)) return refuse(400, 'unseal failed, invalid key');
  return { status: 200, body: replicas.sealStatus(name) };
}

/** Answers PUT sys/seal, whose token was already checked. */
function handleSeal(replicas: Replicas, name: string): Reply {
  if (replicas.active !== name) {
    return refuse(500, 'vault cannot seal when in standby mode; please restart instead');
  }
  replicas.seal(name);
  return noContent;
}
