import { execFile } from 'node:child_process';
import { createSign, generateKeyPairSync } from 'node:crypto';
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { stringify } from 'yaml';
import { readRaft } from '../../src/adapters/clients/vault/raft.ts';
import { followRestoreRunbook, readRestoreRunbook } from './restore-runbook.ts';
import { makeBareRepository } from './servers/bare-repository.ts';
import { type ClusterWith, startCluster } from './servers/cluster.ts';
import { openProcesses, type Processes } from './servers/processes.ts';
import { type RaftVault, type Replica, startEmptyRaft, startRaftVault } from './servers/raft-vault.ts';
import { encrypt, makeAgeKey } from './servers/sops.ts';
import { until } from './servers/until.ts';
import { type VaultCall, vaultCall } from './support.ts';

/*
 * Destroys a Raft cluster and restores it into an empty one, using a snapshot from the chart's CronJob script
 * and the commands in docs/runbooks/restore.md. A new Kubernetes cluster is then rebuilt from Git and the age
 * key, and External Secrets syncs the restored values.
 */

const run = promisify(execFile);
const root = join(import.meta.dirname, '..', '..');
const configuration = join(root, 'manifests', 'vault', 'server.hcl');
const canary = 'canary-restored-5a3c';
const minutes = 60_000;

let before: Processes;
let after: Processes;
let lost: RaftVault;
let snapshots: string;
let restored: readonly [Replica, Replica, Replica];

beforeAll(async () => {
  [before, after] = await Promise.all([openProcesses(), openProcesses()]);
  lost = await startRaftVault(before, configuration);
  snapshots = join(after.folder, 'snapshots');
  await mkdir(snapshots);
  const asRoot = vaultCall(lost.address, lost.rootToken);
  await asRoot('POST', 'sys/mounts/kv', { type: 'kv', options: { version: '2' } });
  await until(
    async () =>
      (await asRoot('POST', 'kv/data/media/jellyfin', { data: { password: canary } })).status === 200,
    {
      what: 'the mount to be ready',
    },
  );
  await logInBy(asRoot);
});
afterAll(async () => {
  await lost?.close();
  await Promise.all([before?.stop(), after?.stop()]);
});

/**
 * Like manifests/vault/setup.sh, except that no API server verifies the token. The login request is the same.
 */
async function logInBy(asRoot: VaultCall): Promise<void> {
  const { publicKey, privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const part = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');
  const now = Math.floor(Date.now() / 1000);
  const times = { iat: now - 5, nbf: now - 5, exp: now + 600 };
  const text = `${part({ alg: 'RS256' })}.${part({ sub: 'vault-snapshots', aud: 'vault', ...times })}`;
  const signature = createSign('RSA-SHA256').update(text).sign(privateKey).toString('base64url');
  await writeFile(join(after.folder, 'jwt'), `${text}.${signature}`, { mode: 0o600 });
  const policy = await readFile(join(root, 'manifests', 'vault', 'vault-snapshots.hcl'), 'utf8');
  await asRoot('PUT', 'sys/policies/acl/vault-snapshots', { policy });
  await asRoot('POST', 'sys/auth/kubernetes', { type: 'jwt' });
  const pem = publicKey.export({ type: 'spki', format: 'pem' });
  await asRoot('POST', 'auth/kubernetes/config', { jwt_validation_pubkeys: [pem] });
  const answer = await asRoot('POST', 'auth/kubernetes/role/vault-snapshots', {
    role_type: 'jwt',
    bound_audiences: ['vault'],
    user_claim: 'sub',
    token_policies: ['vault-snapshots'],
    token_no_default_policy: true,
    token_type: 'batch',
    token_ttl: '20m',
  });
  expect(answer.status).toBe(204);
}

async function take(address: string) {
  const script = join(root, 'manifests', 'chart', 'files', 'take-snapshot.sh');
  const env = {
    PATH: process.env['PATH'] ?? '',
    HOME: after.folder,
    BAO: lost.program,
    ADDRESS: address,
    FOLDER: snapshots,
    JWT_FILE: join(after.folder, 'jwt'),
    KEEP_COUNT: '20',
    KEEP_DAYS: '14',
    HOSTNAME: 'pod-1',
  };
  return run('sh', [script], { env });
}

describe('the snapshot script', () => {
  test('takes a snapshot from the active node, and verifies it', async () => {
    const { address } = await lost.active();
    const { stdout } = await take(address);
    expect(stdout).toMatch(/^took vault-\d{8}T\d{6}Z-pod-1-\d+\.snap, \d+ bytes$/m);
    const [name = '', ...others] = await readdir(snapshots);
    expect(others).toEqual([]);
    // The snapshot contains only ciphertext.
    expect((await readFile(join(snapshots, name))).includes(canary)).toBe(false);
  });

  test('leaves nothing behind if Vault is unreachable', async () => {
    await expect(take('http://127.0.0.1:1')).rejects.toMatchObject({ code: expect.any(Number) as number });
    expect(await readdir(snapshots)).toHaveLength(1);
  });

  test('has no other permissions', async () => {
    const jwt = await readFile(join(after.folder, 'jwt'), 'utf8');
    const login = await vaultCall(lost.address)('POST', 'auth/kubernetes/login', {
      role: 'vault-snapshots',
      jwt,
    });
    const asSnapshots = vaultCall((await lost.active()).address, login.body.auth.client_token);
    for (const [method, path] of [
      ['GET', 'kv/data/media/jellyfin'],
      ['POST', 'sys/storage/raft/snapshot'],
      ['POST', 'sys/storage/raft/snapshot-force'],
      ['GET', 'auth/token/lookup-self'],
      ['GET', 'sys/storage/raft/configuration'],
    ] as const)
      expect((await asSnapshots(method, path)).status, path).toBe(403);
  });
});

describe('the Raft state', () => {
  test('can be read with the bot’s policy, from the active node or a standby', async () => {
    const asRoot = vaultCall(lost.address, lost.rootToken);
    const policy = await readFile(join(root, 'manifests', 'vault', 'chatelaine.hcl'), 'utf8');
    await asRoot('PUT', 'sys/policies/acl/chatelaine', { policy });
    const made = await asRoot('POST', 'auth/token/create', {
      policies: ['chatelaine'],
      no_default_policy: true,
    });
    for (const { address } of lost.replicas) {
      const asBot = vaultCall(address, made.body.auth.client_token);
      const view = await readRaft(
        {
          send: async (_asked, { method, path }) => ({
            ...(await asBot(method, path)),
            isJson: true,
            header: () => undefined,
          }),
        },
        { signal: AbortSignal.timeout(20_000), requestId: 'r-raft' },
      );
      expect(view).toMatchObject({ state: 'known', mayLose: 1 });
      const peers = view.state === 'known' ? view.peers : [];
      expect(peers.map(({ name, role }) => [name, role === 'leader' || role === 'voter'])).toEqual([
        ['vault-0', true],
        ['vault-1', true],
        ['vault-2', true],
      ]);
      expect((await asBot('GET', 'sys/storage/raft/configuration')).status).toBe(403);
      expect((await asBot('GET', 'sys/storage/raft/snapshot')).status).toBe(403);
    }
  });
});

describe('the restore', () => {
  test('recovers the lost data with the runbook’s commands', async () => {
    const [name = ''] = await readdir(snapshots);
    const idAt = async (address: string) =>
      (await vaultCall(address)('GET', 'sys/seal-status')).body.cluster_id;
    const clusterId: string = await idAt(lost.address);
    await lost.close();
    await Promise.all(lost.replicas.map((each) => lost.kill(each)));
    restored = await startEmptyRaft(after, configuration);
    const [first] = restored;
    const snapshot = join(snapshots, name);
    const stdout = await followRestoreRunbook(
      { lost, nodes: restored, snapshot, folder: after.folder },
      await readRestoreRunbook(),
    );
    expect(stdout).toMatch(/kv\//);
    const asAdministrator = vaultCall(first.address, lost.rootToken);
    const { body } = await asAdministrator('GET', 'kv/data/media/jellyfin');
    expect(body.data.data).toEqual({ password: canary });
    // recover-values.sh recognises the restored Vault by this ID.
    expect(await idAt(first.address)).toMatch(clusterId);
  });

  test('makes all three nodes voting peers', async () => {
    const asAdministrator = vaultCall(restored[0].address, lost.rootToken);
    const votes = async (): Promise<boolean> => {
      const { body } = await asAdministrator('GET', 'sys/storage/raft/configuration');
      const servers: readonly { voter: boolean }[] = body.data.config.servers;
      return servers.length === 3 && servers.every(({ voter }) => voter);
    };
    await until(votes, { what: 'three votes', deadlineMs: 45_000 });
  });

  test('leaves no temporary key behind', async () => {
    expect(await readdir(after.folder)).not.toContain('throwaway.json');
  });
});

describe('the Kubernetes cluster', () => {
  const url = 'https://git.example.org/home/cluster.git';
  const tokens = { 'bot-token': 'bot-token-of-before-the-loss', 'app-token': 'app-token-of-before-the-loss' };
  let cluster: ClusterWith<{ flux: true }>;

  beforeAll(async () => {
    const [{ address }] = restored;
    const asAdministrator = vaultCall(address, lost.rootToken);
    // The lost Vault had no API server, so remove its mock login to make room for the one from setup.sh.
    await asAdministrator('DELETE', 'sys/auth/kubernetes');
    const { program, rootToken } = lost;
    const log = restored[0].log;
    cluster = await startCluster({ flux: true, vault: { address, rootToken, log, program } });
  });
  afterAll(() => cluster?.stop());

  /** The contents of Git before the loss. Only the age key can decrypt the tokens. */
  async function makeRepository(recipient: string): Promise<string> {
    const repository = await makeBareRepository(join(after.folder, 'cluster.git'));
    const secret = { metadata: { name: 'chatelaine-tokens', namespace: 'chatelaine' }, stringData: tokens };
    const clear = stringify({ apiVersion: 'v1', kind: 'Secret', type: 'Opaque', ...secret });
    const sealed = await encrypt(after.folder, recipient, clear);
    expect(sealed).not.toContain(tokens['bot-token']);
    await repository.commit('main', 'All that the cluster was', {
      'cluster/chatelaine-tokens.sops.yaml': sealed,
      'cluster/media.yaml': stringify({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'media' } }),
      'cluster/jellyfin.yaml': stringify({
        apiVersion: 'external-secrets.io/v1',
        kind: 'ExternalSecret',
        metadata: { name: 'jellyfin', namespace: 'media' },
        spec: {
          refreshInterval: '1h',
          secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
          target: { name: 'jellyfin' },
          data: [
            { secretKey: 'password', remoteRef: { key: 'kv/data/media/jellyfin', property: 'password' } },
          ],
        },
      }),
    });
    return repository.folder;
  }

  async function untilSecret(namespace: string, name: string): Promise<Readonly<Record<string, string>>> {
    const { data } = await until(
      async () => {
        const path = `/api/v1/namespaces/${namespace}/secrets/${name}`;
        const { status, body } = await cluster.adminApi.call('GET', path);
        return status === 200 && body.data !== undefined && body;
      },
      { what: `the Secret ${namespace}/${name}`, deadlineMs: 2 * minutes },
    );
    const decode = (text: unknown): string => Buffer.from(String(text), 'base64').toString();
    return Object.fromEntries(Object.entries(data).map(([key, text]) => [key, decode(text)]));
  }

  test('is rebuilt from Git and the age key, and syncs the snapshot’s values', async () => {
    const { adminApi, flux } = cluster;
    const key = await makeAgeKey();
    flux.source.serve(url, await makeRepository(key.recipient));
    // As in the runbook, create the one thing that is in neither Git nor the snapshot.
    await adminApi.need('POST', `/api/v1/namespaces/${flux.namespace}/secrets`, {
      metadata: { name: 'sops-age' },
      stringData: { 'age.agekey': key.identity },
    });
    const source = '/apis/source.toolkit.fluxcd.io/v1/namespaces/flux-system/gitrepositories';
    await adminApi.need('POST', source, {
      apiVersion: 'source.toolkit.fluxcd.io/v1',
      kind: 'GitRepository',
      metadata: { name: 'cluster' },
      spec: { interval: '1h', url, ref: { branch: 'main' } },
    });
    await adminApi.need(
      'POST',
      '/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/flux-system/kustomizations',
      {
        apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
        kind: 'Kustomization',
        metadata: { name: 'cluster' },
        spec: {
          interval: '1h',
          path: './cluster',
          prune: true,
          sourceRef: { kind: 'GitRepository', name: 'cluster' },
          decryption: { provider: 'sops', secretRef: { name: 'sops-age' } },
        },
      },
    );
    expect(await untilSecret('chatelaine', 'chatelaine-tokens')).toEqual(tokens);
    expect(await untilSecret('media', 'jellyfin')).toEqual({ password: canary });
  });
});
