import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Pool } from 'undici';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { storeWrappedResponse } from '../../src/adapters/clients/vault/auth.ts';
import { connectVault, type VaultAdapter } from '../../src/adapters/clients/vault/connect.ts';
import type { Call } from '../../src/core/async/call.ts';
import { silentLog } from '../../src/core/log.ts';
import { KeyName, VaultMount, VaultPath } from '../../src/core/names/names.ts';
import { SecretValue } from '../../src/core/secret-value.ts';
import { connectTo } from '../../src/worker/vault-session.ts';
import { examineAsBot } from './examine-as-bot.ts';
import { bot } from './servers/cluster.ts';
import { applyManifests } from './servers/manifests.ts';
import type { RaftVault, Replica } from './servers/raft-vault.ts';
import { until } from './servers/until.ts';
import { type VaultCall, vaultCall, writeBotFiles } from './support.ts';
import { useClusterWith } from './use-cluster-with.ts';

const cluster = useClusterWith({ vault: 'raft' });
const path = VaultPath.parse('raft/secret');
let vault: RaftVault;
let adapter: VaultAdapter;

/** The bot's Vault client, with the Service and node addresses configured as in manifests/. */
beforeAll(async () => {
  ({ vault } = cluster());
  const tokenFile = join(cluster().folder, 'raft-token');
  await writeFile(tokenFile, await cluster().tokenOf(bot, 'vault'), { mode: 0o600 });
  adapter = connectVault({
    address: vault.address,
    mount: VaultMount.parse('kv'),
    auth: { kind: 'kubernetes', mount: 'kubernetes', role: 'chatelaine', tokenFile },
    replicas: vault.replicas,
    log: silentLog,
  });
  await adapter.vault.create(path, passwordOf('one'), call());
});
afterAll(() => adapter?.close());

function call(): Call {
  return { signal: AbortSignal.timeout(20_000), requestId: 'r-raft' };
}

function passwordOf(text: string): Map<KeyName, SecretValue> {
  return new Map([[KeyName.parse('password'), new SecretValue(text)]]);
}

/** The name and state of each node, as the bot sees them. */
async function seen(): Promise<Record<string, string>> {
  const replicas = await adapter.vault.replicas(call());
  return Object.fromEntries(replicas.map(({ name, state }) => [name, state]));
}

/**
 * The state that the bot sees if it knows no nodes, and a load balancer sends it to this one. An OpenBao standby may answer
 * reads without a leader, so the bot needs its login, and keeps its client between polls, to find that writes fail.
 */
async function watchThrough({ address }: Replica): Promise<() => Promise<string | undefined>> {
  const tokenFile = join(cluster().folder, 'raft-token');
  const auth = { kind: 'kubernetes', mount: 'kubernetes', role: 'chatelaine', tokenFile } as const;
  const balanced = connectVault({ address, mount: VaultMount.parse('kv'), auth, log: silentLog });
  onTestFinished(() => balanced.close());
  await expect.poll(() => balanced.vault.fault(call(), 0)).toBeUndefined();
  return async () => (await balanced.vault.replicas(call()))[0]?.state;
}

interface Said {
  readonly seal: Awaited<ReturnType<VaultCall>>;
  readonly leader: Awaited<ReturnType<VaultCall>>;
  readonly health: number;
}

/** A node's own status, read without a token. */
async function say({ address }: Replica): Promise<Said> {
  const call = vaultCall(address);
  const [seal, leader, health] = await Promise.all([
    call('GET', 'sys/seal-status'),
    call('GET', 'sys/leader'),
    call('GET', 'sys/health'),
  ]);
  return { seal, leader, health: health.status };
}

function others(replica: Replica): readonly Replica[] {
  return vault.replicas.filter(({ name }) => name !== replica.name);
}

/** Waits until all three are unsealed and the standbys know the active one. */
async function settled(): Promise<Replica> {
  const active = await vault.active();
  const follows = async (replica: Replica): Promise<boolean> => {
    const { seal, leader } = await say(replica);
    return seal.body.sealed === false && leader.body.leader_address === active.address;
  };
  for (const replica of vault.replicas) {
    await until(() => follows(replica), { what: `${replica.name} to follow ${active.name}` });
  }
  return active;
}

test('a write raises the applied index of the active node, and each standby reaches it', async () => {
  const active = await settled();
  const indexOf = async (node: Replica) =>
    (await adapter.replication.appliedIndex({ ...node, state: 'standby' }, call())) ?? 0;
  const before = await indexOf(active);
  await adapter.vault.create(VaultPath.parse('raft/index'), passwordOf('one'), call());
  const after = await indexOf(active);
  expect(after).toBeGreaterThan(before);
  for (const node of others(active)) await expect.poll(() => indexOf(node)).toBeGreaterThanOrEqual(after);
});

/** Whether an app gets the latest login depends on which node serves External Secrets. */
test('the doctor flags a store that reads database passwords from a standby', async () => {
  const { adminApi } = cluster();
  const active = await vault.active();
  const standby = vault.replicas.find(({ name }) => name !== active.name);
  const stores = '/apis/external-secrets.io/v1/clustersecretstores';
  const { spec } = await adminApi.need('GET', `${stores}/vault`);
  const engine = { server: standby?.address, path: 'database', version: 'v1' };
  const data = [{ secretKey: 'password', remoteRef: { key: 'static-creds/blog', property: 'password' } }];
  await applyManifests(adminApi, [
    {
      apiVersion: 'external-secrets.io/v1',
      kind: 'ClusterSecretStore',
      metadata: { name: 'vault-database' },
      spec: { provider: { vault: { ...spec.provider.vault, ...engine } } },
    },
    {
      apiVersion: 'external-secrets.io/v1',
      kind: 'ExternalSecret',
      metadata: { namespace: 'default', name: 'blog' },
      spec: { secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault-database' }, data },
    },
  ]);
  const replicas = vault.replicas.map(({ name, address }) => ({ name, address }));
  const found = await examineAsBot(cluster(), await writeBotFiles(cluster()), {
    vault: { address: vault.address, replicas },
  });
  expect(found.map(({ state, what }) => `${state}: ${what}`)).toContain(
    'error: ClusterSecretStore vault-database points at a Vault node that is not active',
  );
});

describe('three Raft nodes', () => {
  test('each report the leader', async () => {
    const active = await settled();
    for (const replica of vault.replicas) {
      const { seal, leader, health } = await say(replica);
      const isActive = replica.name === active.name;
      expect(seal.body).toMatchObject({ sealed: false, t: 3, n: 5, progress: 0, storage_type: 'raft' });
      expect(leader.body).toMatchObject({
        ha_enabled: true,
        leader_address: active.address,
      });
      // OpenBao 2.6 and later omit is_self when it is false.
      expect(leader.body.is_self ?? false).toBe(isActive);
      expect(health).toBe(isActive ? 200 : 429);
      await expect.poll(await watchThrough(replica), { timeout: 20_000 }).toBe('active');
    }
  });

  test('all accept the bot’s logins and writes', async () => {
    const jwt = await cluster().tokenOf(bot, 'vault');
    for (const [index, { address }] of vault.replicas.entries()) {
      const logIn = () => vaultCall(address)('POST', 'auth/kubernetes/login', { role: 'chatelaine', jwt });
      // A standby reviews the JWT itself, and only loads the CA that setup.sh has just configured every 30 seconds
      // (`runTLSConfigUpdater` in OpenBao's Kubernetes auth method). Until then, it can't verify the API server.
      await expect.poll(async () => (await logIn()).status, { interval: 1_000 }).toBe(200);
      const token = (await logIn()).body.auth.client_token;
      const call = vaultCall(address, token);
      const first = { options: { cas: 0 }, data: { password: 'x' } };
      expect((await call('POST', `kv/data/raft/at-${index}`, first)).status).toBe(200);
      expect((await call('GET', `kv/data/raft/at-${index}`)).status).toBe(403);
      const connection = connectTo({ address });
      await expect(
        storeWrappedResponse(connection, token, AbortSignal.timeout(20_000)),
      ).resolves.toBeUndefined();
      await connection.transport.close();
    }
  });
});

describe('a single node', () => {
  test('is sealed after a restart, while the others keep serving', async () => {
    const [standby] = others(await settled());
    if (!standby) throw new Error('there is no standby');
    await vault.restart(standby);
    const { seal, leader, health } = await say(standby);
    expect(seal.status).toBe(200);
    expect(seal.body).toMatchObject({ initialized: true, sealed: true, t: 3, n: 5, progress: 0 });
    expect(seal.body).not.toHaveProperty('cluster_name');
    expect([leader.status, health]).toEqual([503, 503]);
    expect(leader.body).toEqual({ errors: ['Vault is sealed'] });
    expect(await seen()).toMatchObject({ [standby.name]: 'sealed' });
    expect((await adapter.vault.metadata(path, call())).currentVersion).toBe(1);
  });

  test('counts the submitted unseal keys, and unseals at the third', async () => {
    const sealed = await findWhere(true);
    const progress: number[] = [];
    const unseals: unknown[] = [];
    for (const share of vault.shares.slice(0, vault.threshold)) {
      await vault.unseal(sealed, [share]);
      progress.push((await say(sealed)).seal.body.progress);
      const own = (await adapter.vault.replicas(call())).find(({ name }) => name === sealed.name);
      unseals.push(own?.unseal);
    }
    expect(progress).toEqual([1, 2, 0]);
    expect(unseals).toEqual([{ given: 1, needed: 3, of: 5 }, { given: 2, needed: 3, of: 5 }, undefined]);
    await settled();
    expect((await say(sealed)).health).toBe(429);
  });

  test('counts a repeated unseal key only once', async () => {
    const [standby] = others(await settled());
    if (!standby) throw new Error('there is no standby');
    await vault.seal(standby);
    const [share = ''] = vault.shares;
    await vault.unseal(standby, [share, share]);
    expect((await say(standby)).seal.body.progress).toBe(1);
    await vault.unseal(standby);
    await settled();
  });
});

describe('the active node', () => {
  test.each([
    ['sealed', async (replica: Replica) => vault.seal(replica)],
    ['killed', async (replica: Replica) => vault.kill(replica)],
  ] as const)('%s: another node takes over, and the bot keeps writing with its token', async (what, lose) => {
    const before = await settled();
    const { currentVersion } = await adapter.vault.metadata(path, call());
    await lose(before);
    expect(await seen()).toMatchObject({ [before.name]: what === 'sealed' ? 'sealed' : 'unreachable' });
    const after = await vault.active();
    expect(after.name).not.toBe(before.name);
    // The client never retries a write, so repeat it until one succeeds.
    const write = async (): Promise<boolean> => {
      const { version } = await adapter.vault.patch(path, passwordOf(what), currentVersion, call());
      return version === currentVersion + 1;
    };
    await until(write, { what: 'a write through the service' });
    if (what === 'killed') await vault.start(before);
    expect((await say(before)).seal.body.sealed).toBe(true);
    await vault.unseal(before);
    expect((await settled()).name).toBe(after.name);
    expect(Object.values(await seen()).toSorted()).toEqual(['active', 'standby', 'standby']);
  });

  test('keeps serving a keep-alive connection when sealed, so only a new connection finds its successor', async () => {
    const before = await settled();
    const kept = new Pool(vault.address, { connections: 1, keepAliveTimeout: 60_000 });
    const health = async (): Promise<number> => {
      const { statusCode, body } = await kept.request({ method: 'GET', path: '/v1/sys/health' });
      await body.dump();
      return statusCode;
    };
    expect(await health()).toBe(200);
    await vault.seal(before);
    await vault.active();
    expect(await health()).toBe(503);
    await kept.close();
    expect((await vaultCall(vault.address)('GET', 'sys/seal-status')).status).toBe(200);
    await vault.unseal(before);
    await settled();
  });
});

describe('the whole cluster', () => {
  test('with all but one node sealed, the last node has no leader and gives no definite answer', async () => {
    await settled();
    const watchers = await Promise.all(vault.replicas.map(watchThrough));
    await vault.seal(await vault.active());
    // A leader that restarts keeps its lock, so the last node redirects writes to it.
    await vault.restart(await vault.active());
    const alone = await findWhere(false);
    const { seal, leader, health } = await until(
      async () => {
        const said = await say(alone);
        return said.health === 429 && said;
      },
      { what: 'the last one to stand by' },
    );
    // The node still names its last known leader, which is sealed. Only is_self is reliable.
    expect([seal.body.sealed, leader.status, health]).toEqual([false, 200, 429]);
    expect(leader.body).toMatchObject({ ha_enabled: true });
    expect(leader.body.is_self).toBeFalsy();
    await expect
      .poll(async () => Object.values(await seen()).toSorted())
      .toEqual(['sealed', 'sealed', 'standby']);
    await expect.poll(watchers[vault.replicas.indexOf(alone)]).toBe('standby');
  });

  test('when sealed, reports the seal on each node and serves nothing else', async () => {
    await vault.seal(await findWhere(false));
    for (const replica of vault.replicas) {
      const { seal, health } = await say(replica);
      expect([seal.body.sealed, health]).toEqual([true, 503]);
      const login = await vaultCall(replica.address)('POST', 'auth/kubernetes/login', {});
      expect(login.status).toBe(503);
    }
    expect(Object.values(await seen())).toEqual(['sealed', 'sealed', 'sealed']);
  });

  test('when unsealed node by node, serves requests once the second node restores the quorum', async () => {
    const [first, second, third] = vault.replicas;
    await vault.unseal(first);
    expect((await say(first)).seal.body.sealed).toBe(false);
    expect((await say(first)).leader.body.is_self).toBeFalsy();
    await vault.unseal(second);
    const active = await vault.active();
    expect([first.name, second.name]).toContain(active.name);
    expect((await say(third)).seal.body.sealed).toBe(true);
    const read = async (): Promise<boolean> =>
      (await adapter.vault.metadata(path, call())).currentVersion > 1;
    await until(read, { what: 'the bot to read what it wrote' });
    await vault.unseal(third);
    await settled();
  });
});

async function findWhere(sealed: boolean): Promise<Replica> {
  for (const replica of vault.replicas) {
    if ((await say(replica)).seal.body.sealed === sealed) return replica;
  }
  throw new Error(`no replica is ${sealed ? 'sealed' : 'unsealed'}`);
}
