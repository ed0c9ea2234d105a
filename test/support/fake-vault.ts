/** An in-memory fake of the Vault port. */

import { AccessLogins } from '../../playground/vault/access.ts';
import { customAfter } from '../../playground/vault/kv-handlers.ts';
import {
  type KvEntry,
  KvRefusal,
  KvStore,
  type KvVersion,
  subkeysOf,
} from '../../playground/vault/kv-store.ts';
import { keyPaths } from '../../src/adapters/clients/vault/read.ts';
import { versionState } from '../../src/adapters/clients/vault/version-state.ts';
import { ChatelaineError, type ErrorCode } from '../../src/core/errors.ts';
import { KeyName, type RoleName, VaultMount, type VaultPath } from '../../src/core/names/names.ts';
import type {
  AccessRole,
  MetadataChange,
  PathLimit,
  RaftStatus,
  Replica,
  SecretValues,
  StaticRole,
  Tree,
  Vault,
  VaultSession,
} from '../../src/core/ports/vault.ts';
import { findVersionLimit } from '../../src/core/ports/version-limit.ts';
import { SecretValue } from '../../src/core/secret-value.ts';

/** A secret's current state, with the keys and values of each version. */
export interface StoredSecret {
  readonly versions: readonly ReadonlyMap<string, string>[];
  readonly deleted: ReadonlySet<number>;
  /** The stored object itself, not a copy, so that a test can change it. */
  readonly custom: Record<string, string>;
}

/** An error like those that the real clients throw. */
export function fault(code: ErrorCode, wrong: string = code): ChatelaineError {
  return new ChatelaineError({
    code,
    activity: 'asking Vault',
    problem: wrong,
    state: 'Nothing was changed.',
    next: 'Look there.',
  });
}

/**
 * One KV v2 mount that follows the same rules as the mock Vault server. `fails` makes a method throw, and `writes`
 * lists the changes that were made.
 */
export class FakeVault implements Vault {
  readonly mount = VaultMount.parse('kv');
  readonly namespace = '';
  readonly identity = 'fake-vault';
  readonly store: KvStore;
  readonly fails = new Map<keyof Vault, unknown>();
  readonly writes: string[] = [];
  readonly #now: () => number;
  readonly #who: string;
  readonly #rotatedRoles: string[] = [];
  seen: Replica[] = [
    { name: 'vault-0', address: 'http://vault-0:8200', state: 'active', version: '2.3.1' },
    { name: 'vault-1', address: 'http://vault-1:8200', state: 'standby', version: '2.3.1' },
  ];
  /** The mount's `max_versions` as the bot reads it. By default, the bot can't read it. */
  mountLimit: number | undefined;
  failing: Awaited<ReturnType<Vault['fault']>>;
  certificate: ReturnType<Vault['expiringCertificate']>;
  raftView: RaftStatus = {
    state: 'known',
    mayLose: 0,
    peers: [
      { name: 'vault-0', role: 'leader', healthy: true, entriesBehind: 0, lastContactMs: 0 },
      { name: 'vault-1', role: 'voter', healthy: true, entriesBehind: 2, lastContactMs: 120 },
    ],
  };
  login: VaultSession = { state: 'logged-in', method: 'kubernetes', role: 'chatelaine' };

  /** Several bot instances can share one `store`. `who` identifies this instance's writes. */
  constructor(now: () => number, store = new KvStore(now), who = 'bot') {
    this.#now = now;
    this.access = new AccessLogins(now);
    this.store = store;
    this.#who = who;
  }

  get secrets(): ReadonlyMap<string, StoredSecret> {
    return new Map(this.store.paths().map((path) => [path, storedSecret(this.store.entry(path))]));
  }

  /** Replaces the path with the given number of versions, all written two hours ago. */
  put(
    path: string,
    values: Record<string, unknown>,
    custom: Record<string, string> = {},
    versions = 7,
  ): void {
    this.store.remove(path, 'setup');
    const at = this.#now() - 7_200_000;
    for (let cas = 0; cas < versions; cas += 1)
      this.store.write(path, { data: values, cas, who: 'setup', at });
    this.store.annotate(path, 'setup', true, (entry) => {
      entry.custom = { ...custom };
    });
  }

  /** Writes a new version as someone other than the bot. */
  overwrite(path: string, values: Record<string, unknown>): void {
    this.store.write(path, { data: values, cas: this.store.entry(path)?.current ?? 0, who: 'somebody' });
  }

  /** When Vault last set the password of each role. */
  readonly rotations = new Map<string, string>();

  /** The temporary access that has been granted. */
  readonly access: AccessLogins;

  async accessTerms({ mount, name }: AccessRole, person: RoleName) {
    this.#failing('accessTerms');
    const maxMs = this.access.maxMs(`${mount}/${name}`, person);
    if (maxMs === undefined) throw fault('vault-missing');
    return { maxMs: maxMs || undefined, isOnce: true };
  }

  async accessTicket({ mount, name }: AccessRole, person: RoleName, ticket: string) {
    this.#failing('accessTicket');
    const until = this.access.look(`${mount}/${name}`, person, ticket);
    return until === undefined ? undefined : new Date(until).toISOString();
  }

  async accessLogins({ mount, name }: AccessRole) {
    this.#failing('accessLogins');
    return this.access.open(`${mount}/${name}`).flatMap(({ login }) => login ?? []);
  }

  async accessEnd({ mount, name }: AccessRole, login: string) {
    this.#failing('accessEnd');
    const found = this.access.open(`${mount}/${name}`).find((each) => each.login === login);
    return found && new Date(found.endsAt).toISOString();
  }

  async staticRole({ name }: StaticRole) {
    return { user: name, lastRotation: this.rotations.get(name) ?? 'before' };
  }

  async dynamicRole() {
    return { longestMs: 3_600_000 };
  }

  async rotateRole({ mount, name }: StaticRole) {
    this.#rotatedRoles.push(`${mount}/static-creds/${name}`);
    this.rotations.set(name, new Date(this.#now()).toISOString());
  }

  versionLimit(metadata: PathLimit) {
    const nodes = this.seen.map((each) => ({ product: 'openbao' as const, ...each }));
    return findVersionLimit(metadata, this.mountLimit, async () => nodes);
  }

  async mayRequireMetadataCas() {
    return this.store.config.metadataCasRequired === true;
  }

  async metadata(path: VaultPath) {
    return this.#metadata(path);
  }

  #metadata(path: VaultPath) {
    const { current, versions, createdAt, updatedAt, maxVersions, custom } = this.#at('metadata', path);
    return {
      currentVersion: current,
      oldestVersion: Math.min(...versions.keys()),
      maxVersions: maxVersions || 10,
      maxVersionsIs: maxVersions > 0 ? ('minimum' as const) : ('default' as const),
      ...(maxVersions > 0 && { ownMaxVersions: maxVersions }),
      casRequired: true,
      createdTime: new Date(createdAt).toISOString(),
      updatedTime: new Date(updatedAt).toISOString(),
      versions: [...versions.values()].map(({ version, at, deletedAt, destroyed }) => ({
        version,
        createdTime: new Date(at).toISOString(),
        ...versionState(
          { deletion_time: deletedAt === undefined ? '' : new Date(deletedAt).toISOString(), destroyed },
          this.#now(),
        ),
      })),
      custom: { ...custom },
    };
  }

  async keys(path: VaultPath) {
    const { versions, current } = this.#at('keys', path);
    return Object.keys(versions.get(current)?.data ?? {})
      .toSorted()
      .flatMap((name) => KeyName.safeParse(name).data ?? []);
  }

  async versionKeys(path: VaultPath, version: number | 'current') {
    this.#at(version === 'current' ? 'keys' : 'versionKeys', path);
    const found = this.store.read(path, version === 'current' ? undefined : version);
    if (found === undefined || found.deleted === true) throw fault('vault-deleted');
    return keyPaths(subkeysOf(found.data));
  }

  async list() {
    this.#failing('list');
    return this.store.paths();
  }

  async create(path: VaultPath, values: SecretValues) {
    this.#failing('create');
    return this.#written(path, `create ${path}`, () =>
      this.store.write(path, { data: opened(values), cas: 0, who: this.#who }),
    );
  }

  async patch(path: VaultPath, values: Tree<SecretValue>, cas: number) {
    this.#at('patch', path);
    return this.#written(path, `patch ${path} ${[...values.keys()].join(',')}`, () =>
      this.store.patch(path, { data: opened(values), cas, who: this.#who }),
    );
  }

  #written(path: string, what: string, write: () => KvVersion | undefined) {
    try {
      const written = write();
      if (written === undefined) throw fault('vault-deleted', `the newest version of kv/${path} is deleted`);
      this.writes.push(what);
      return { version: written.version, createdTime: new Date(written.at).toISOString() };
    } catch (error) {
      throw error instanceof KvRefusal ? fault('vault-conflict') : error;
    }
  }

  async annotate(path: VaultPath, change: MetadataChange) {
    const entries = typeof change === 'function' ? change(this.#metadata(path)) : change;
    if (Object.keys(entries).length === 0) return;
    const { custom } = this.#at('annotate', path);
    const next = customAfter(custom, entries, 'patch');
    this.writes.push(`annotate ${path} ${Object.keys(entries).join(',')}`);
    this.store.annotate(path, this.#who, false, (entry) => {
      entry.custom = next;
    });
  }

  async deleteVersions(path: VaultPath, versions: readonly number[]) {
    this.#at('deleteVersions', path);
    this.writes.push(`delete ${path} ${versions.join(',')}`);
    this.store.mark(path, versions, 'deleted', this.#who);
  }

  writeCount(path: string): number {
    const written = [...this.writes.map((each) => each.split(' ')[1]), ...this.#rotatedRoles];
    return written.filter((each) => each === path).length;
  }

  async clusterId() {
    return this.knownClusterId();
  }

  knownClusterId() {
    return 'fake-cluster';
  }

  async replicas() {
    return this.seen;
  }

  async fault() {
    return this.failing;
  }

  expiringCertificate() {
    return this.certificate;
  }

  async raft() {
    return this.raftView;
  }

  session() {
    return this.login;
  }

  #at(method: keyof Vault, path: string): KvEntry {
    this.#failing(method);
    const entry = this.store.entry(path);
    if (entry === undefined) throw fault('vault-missing', `kv/${path} doesn’t exist in Vault`);
    return entry;
  }

  #failing(method: keyof Vault): void {
    if (this.fails.has(method)) throw this.fails.get(method);
  }
}

function storedSecret(entry: KvEntry | undefined): StoredSecret {
  const versions = [...(entry?.versions.values() ?? [])];
  return {
    versions: versions.map(({ data = {} }) => new Map(Object.entries(data as Record<string, string>))),
    deleted: new Set(versions.flatMap(({ version, deletedAt }) => (deletedAt === undefined ? [] : version))),
    custom: entry?.custom ?? {},
  };
}

function opened(values: Tree<SecretValue>): Record<string, unknown> {
  return Object.fromEntries(
    [...values].map(([name, value]) => [name, value instanceof SecretValue ? value.open() : opened(value)]),
  );
}
