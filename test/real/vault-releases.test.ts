/** Tests the bot's client and the runbooks against three-node OpenBao and HashiCorp Vault clusters. */

import { execFile } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { connectVault, type VaultAdapter } from '../../src/adapters/clients/vault/connect.ts';
import { systemClock } from '../../src/core/clock.ts';
import { silentLog } from '../../src/core/log.ts';
import { KeyName, VaultMount, VaultPath } from '../../src/core/names/names.ts';
import type { ShortLock } from '../../src/core/ports/leases.ts';
import { SecretValue } from '../../src/core/secret-value.ts';
import { shortLock } from '../../src/engine/short-lock.ts';
import { restoreVersion } from '../../src/worker/restore.ts';
import { FakeLeases } from '../support/fake-leases.ts';
import type { FakeVault } from '../support/fake-vault.ts';
import { openHarness, shownText } from '../support/harness.ts';
import { followRestoreRunbook, readRestoreRunbook } from './restore-runbook.ts';
import { openProcesses, type Processes } from './servers/processes.ts';
import { type RaftVault, startEmptyRaft, startRaftVault } from './servers/raft-vault.ts';
import { until } from './servers/until.ts';
import { startHashicorpVault, startVault, type Vault } from './servers/vault.ts';
import { type VaultCall, vaultCall } from './support.ts';

const root = join(import.meta.dirname, '../..');
const call = { signal: new AbortController().signal, requestId: 'r-1' };
const path = VaultPath.parse('media/app');
const values = new Map([[KeyName.parse('key'), new SecretValue('new')]]);

describe.each([
  { cli: 'bao', product: 'openbao' },
  { cli: 'vault', product: 'hashicorp' },
] as const)('$product', ({ cli, product }) => {
  let processes: Processes;
  let configuration: string;
  let cluster: RaftVault;
  let asRoot: VaultCall;

  beforeAll(async () => {
    processes = await openProcesses();
    configuration = join(processes.folder, 'common.hcl');
    await writeFile(configuration, cli === 'vault' ? 'disable_mlock = true\n' : '');
    cluster = await startRaftVault(processes, configuration, cli);
    asRoot = vaultCall(cluster.address, cluster.rootToken);
    await asRoot('POST', 'sys/mounts/kv', { type: 'kv', options: { version: '2' } });
    const write = async () =>
      (await asRoot('POST', `kv/data/${path}`, { data: { key: 'old' } })).status === 200;
    await until(write, { what: 'the mount to be ready' });
  });

  afterAll(async () => {
    await cluster?.close();
    await processes?.stop();
  });

  /** Connects with a token that has only the bot's policy. */
  async function connectAsBot(
    vault: Vault,
    address = vault.address,
    lock?: ShortLock,
  ): Promise<VaultAdapter> {
    const admin = vaultCall(vault.address, vault.rootToken);
    const policy = await readFile(join(root, 'manifests/vault/chatelaine.hcl'), 'utf8');
    await admin('PUT', 'sys/policies/acl/chatelaine', { policy });
    const token = { policies: ['chatelaine'], no_default_policy: true, display_name: 'bot' };
    const file = join(processes.folder, 'token');
    await writeFile(file, (await admin('POST', 'auth/token/create', token)).body.auth.client_token);
    const adapter = connectVault({
      address,
      mount: VaultMount.parse('kv'),
      auth: { kind: 'token-file', file },
      ...(vault === cluster && { replicas: cluster.replicas }),
      lock,
      log: silentLog,
    });
    onTestFinished(() => adapter.close());
    return adapter;
  }

  async function shell(command: string, input = ''): Promise<string> {
    const env = { PATH: process.env['PATH'] ?? '', HOME: processes.folder };
    const login = { VAULT_ADDR: (await cluster.active()).address, VAULT_TOKEN: cluster.rootToken };
    const script = command.replace(cli, cluster.program);
    const work = promisify(execFile)('sh', ['-c', script], { env: { ...env, ...login } });
    work.child.stdin?.end(input);
    return (await work).stdout;
  }

  test('a change that a control group holds isn’t reported as done', async ({ skip }) => {
    skip(product === 'hashicorp', 'only Vault Enterprise has control groups');
    const held = VaultPath.parse('media/held');
    await asRoot('POST', `kv/data/${held}`, { data: { key: 'old' } });
    const { vault } = await connectAsBot(cluster);
    const group =
      'control_group = { factor "admins" { controlled_capabilities = ["update", "patch"], identity { group_names = ["admins"], approvals = 1 } } }';
    const rule = (area: string) =>
      `path "kv/${area}/*" {\ncapabilities = ["read", "update", "patch"]\n${group}\n}\n`;
    const policy = `${['metadata', 'delete'].map(rule).join('')}path "auth/token/*" { capabilities = ["read"] }`;
    expect((await asRoot('PUT', 'sys/policies/acl/chatelaine', { policy })).body?.errors).toBeUndefined();
    for (const change of [
      () => vault.deleteVersions(held, [1], call),
      () => vault.annotate(held, { note: 'a' }, call),
    ])
      await expect(change()).rejects.toMatchObject({ problem: expect.stringContaining('control group') });
    expect((await asRoot('GET', `kv/data/${held}`)).body.data.data).toEqual({ key: 'old' });
  });

  test('the to-do list follows a leaked token in the metadata, with only the bot’s policy', async () => {
    const { address } = await cluster.active();
    const admin = vaultCall(address, cluster.rootToken);
    await admin('POST', 'kv/data/media/jellyfin', { data: { 'api-key': 'old' } });
    onTestFinished(async () => void (await admin('DELETE', 'kv/metadata/media/jellyfin')));
    const { vault } = await connectAsBot(cluster, address);
    const harness = openHarness({
      page: true,
      over: { ...openHarness(), vault: vault as FakeVault },
      watches: false,
    });
    const say = async (line: string) => shownText(await harness.ask(`secret ${line}`));
    await say('policy media/jellyfin api-key --location external');
    await say('leaked media/jellyfin --confirm');
    expect(await say('status media/jellyfin')).toContain('has leaked. First revoke it');
    const { links } = await harness.ask('secret set media/jellyfin api-key --expires 7d');
    const { request } = (await harness.store.find(links![0]!.url.split('/').at(-1)!, call))!;
    await harness.take({ request, values: new Map([[request.fields[0]!, new SecretValue('new')]]) }, call);
    await until(async () => (await say('status media/jellyfin')).includes('last delivered version was v2'), {
      what: 'the verification',
    });
    expect(await say('todo')).toMatch(/Revoke the leaked value.*expires in/s);
    await say('revoked media/jellyfin');
    expect(await say('sync media/jellyfin')).toContain('Deleted the leaked version v1');
    expect(await say('dismiss media/jellyfin --reason später,\u00a0閉鎖')).toContain('Dismissed 1 item');
    expect(await say('todo')).toContain('No open items');
  });

  test('a namespace is classified, scheduled and listed, although the quota on values is used up', async () => {
    const { address } = await cluster.active();
    const admin = vaultCall(address, cluster.rootToken);
    const settings = Array.from({ length: 40 }, (_, index) => `service-${index}-host`);
    const data = Object.fromEntries(['api-key', ...settings].map((key) => [key, 'value']));
    await admin('POST', 'kv/data/media/jellyfin', { data });
    await admin('POST', 'sys/quotas/rate-limit/kv-data', { path: 'kv/data/*', rate: 1, interval: '1h' });
    onTestFinished(async () => void (await admin('DELETE', 'sys/quotas/rate-limit/kv-data')));
    await until(async () => (await admin('GET', 'kv/data/media/jellyfin')).status === 429, {
      what: 'the quota to be used up',
    });
    const harness = openHarness({
      over: { ...openHarness(), vault: (await connectAsBot(cluster, address)).vault },
      watches: false,
    });
    const answers = ['api-key=vault-only', ...settings.map((key) => `${key}=not-secret`)];
    for (const line of [
      `classify media ${answers.map((each) => `--set kv/media/jellyfin/${each}`).join(' ')}`,
      'policy media/* --every 90d --auto --confirm',
      'policy media/jellyfin api-key --expires 1y',
    ])
      expect(await harness.ask(`secret ${line}`)).toMatchObject({ state: 'success' });
    const { keys } = (await harness.run(harness.read('secret list jelly'))).facts();
    expect(keys).toHaveLength(41);
    expect(keys.filter(({ location }) => location !== 'not-secret')).toMatchObject([
      {
        key: 'api-key',
        ageDays: 0,
        estimated: false,
        rotation: 'automatic',
        everyDays: 90,
        expiresOn: expect.any(String),
      },
    ]);
  });

  test('the worker restores a version exactly and once, and its policy allows nothing else', async () => {
    const { address } = await cluster.active();
    const admin = vaultCall(address, cluster.rootToken);
    const policy = await readFile(join(root, 'manifests/vault/chatelaine-restore.hcl'), 'utf8');
    await admin('PUT', 'sys/policies/acl/chatelaine-restore', { policy });
    const role = { policies: ['chatelaine-restore'], no_default_policy: true, type: 'batch' };
    const token: string = (await admin('POST', 'auth/token/create', role)).body.auth.client_token;
    const restore = (version: number, current: number) =>
      restoreVersion(
        { address, auth: () => token },
        { mount: VaultMount.parse('kv'), path: VaultPath.parse('team/a@b+c'), version, current },
        call.signal,
      );
    const [data, metadata] = ['kv/data/team/a@b+c', 'kv/metadata/team/a@b+c'];
    const old =
      '{"__proto__":"p","big":12345678901234567890,"empty":"","list":[1.5,true],"none":null,"smtp":{"password":"é\\n\\"🔑"}}';
    const headers = { 'x-vault-token': cluster.rootToken };
    await fetch(`${address}/v1/${data}`, { method: 'POST', headers, body: `{"data":${old}}` });
    await admin('POST', data, { data: { added: 'later' } });
    await admin('DELETE', data);
    const readRaw = async (version: number): Promise<string | undefined> => {
      const text = await (await fetch(`${address}/v1/${data}?version=${version}`, { headers })).text();
      return /"data":\{"data":(.*),"metadata":/.exec(text)?.[1];
    };

    expect(await restore(2, 2)).toBe('version-unavailable');
    expect(await restore(1, 2)).toBe('restored');
    expect(await restore(1, 2)).toBe('conflict');
    expect(await readRaw(3)).toContain('__proto__');
    expect(await readRaw(3)).toBe(await readRaw(1));

    const asWorker = vaultCall(address, token);
    const versions = { versions: [2] };
    for (const [method, at, body] of [
      ['POST', 'kv/data/new', { data: { key: 'new' } }],
      ['PATCH', data, { data: { key: 'new' } }],
      ['DELETE', data],
      ['GET', 'kv/metadata/team?list=true'],
      ['GET', metadata],
      ['POST', metadata, { max_versions: 1 }],
      ['DELETE', metadata],
      ...['delete', 'undelete', 'destroy'].map(
        (area) => ['POST', data.replace('data', area), versions] as const,
      ),
      ['POST', 'kv/config', { max_versions: 1 }],
      ['POST', 'auth/token/create', {}],
      ['GET', 'sys/storage/raft/snapshot'],
      ['GET', 'sys/policies/acl/chatelaine-restore'],
    ] as const)
      expect((await asWorker(method, at, body)).status, `${method} ${at}`).toBe(403);
    expect((await admin('GET', metadata)).body.data.current_version).toBe(3);
  });

  test('with a sealed standby behind the Service, writes succeed and the doctor explains the problem', async () => {
    const [standby = cluster.replicas[2]] = await cluster.standbys();
    await cluster.seal(standby);
    onTestFinished(() => cluster.unseal(standby));
    for (let count = 0; count < 12; count += 1) {
      const { vault } = await connectAsBot(cluster, cluster.anyNodeAddress);
      const { currentVersion } = await vault.metadata(path, call);
      expect((await vault.patch(path, values, currentVersion, call)).version).toBe(currentVersion + 1);
    }
    const doctor = (await connectAsBot(cluster, cluster.anyNodeAddress)).inspector(async () => ({
      paths: [],
      staticRoles: [],
    }));
    // The Service picks nodes at random, so one run in a hundred misses the sealed one.
    const isReported = async () =>
      (await doctor.inspect(call)).some(({ what }) => what.endsWith('routes requests to sealed nodes'));
    await until(isReported, { what: 'the doctor to report the Service' });
    const sealed = await connectAsBot(cluster, standby.address);
    await expect(sealed.vault.metadata(path, call)).rejects.toMatchObject({ code: 'vault-sealed' });
  });

  test('is identified, and names the author of a version if it records one', async () => {
    const adapter = await connectAsBot(cluster);
    const { currentVersion } = await adapter.vault.metadata(path, call);
    await adapter.vault.patch(path, values, currentVersion, call);
    const [{ version = '' } = {}] = await adapter.vault.replicas(call);
    const recordsAuthor = product === 'hashicorp' && !version.startsWith('1.');
    expect(adapter.product()).toBe(product);
    const { versions } = await adapter.vault.metadata(path, call);
    expect(versions.at(-1)?.createdBy).toBe(recordsAuthor ? 'token-bot' : undefined);
  });

  test('accepts metadata changes with metadata_cas_required, which only OpenBao enforces', async () => {
    await asRoot('POST', 'kv/config', { metadata_cas_required: true });
    const plain = await asRoot('POST', `kv/metadata/${path}`, { custom_metadata: { a: '0' } });
    expect(plain.status).toBe(product === 'openbao' ? 400 : 204);
    const { vault } = await connectAsBot(cluster);
    await Promise.all(['a', 'b'].map((key) => vault.annotate(path, { [key]: '1' }, call)));
    expect((await vault.metadata(path, call)).custom).toEqual({ a: '1', b: '1' });
  });

  test('has check-and-set for metadata only if it is OpenBao, and loses no change either way', async () => {
    const lock = vi.fn(shortLock(new FakeLeases(), systemClock));
    const { vault } = await connectAsBot(cluster, cluster.address, lock);
    const items = 'abcdef'.split('');
    const add = (item: string) =>
      vault.annotate(path, ({ custom }) => ({ list: `${custom['list'] ?? ''}${item}` }), call);
    await Promise.all(items.map(add));
    expect((await vault.metadata(path, call)).custom['list']?.split('').toSorted()).toEqual(items);
    expect(lock).toHaveBeenCalledTimes(product === 'openbao' ? 0 : items.length);
  });

  test('without Raft, is reported as such, and is still identified when sealed', async () => {
    const dev = await (cli === 'bao' ? startVault(processes, configuration) : startHashicorpVault(processes));
    const [before, after] = [await connectAsBot(dev), await connectAsBot(dev)];
    expect(await before.vault.raft(call)).toEqual({
      state: 'unknown',
      why: 'Vault doesn’t use Raft storage',
      isAbsent: true,
    });
    await vaultCall(dev.address, dev.rootToken)('POST', 'sys/seal');
    expect(await after.vault.replicas(call)).toMatchObject([{ state: 'sealed', product }]);
  });

  // restore.test.ts covers OpenBao.
  if (cli === 'vault') {
    test('can be restored by following the runbook', async () => {
      const empty = await openProcesses();
      onTestFinished(() => empty.stop());
      const snapshot = join(empty.folder, 'vault.snap');
      await shell(`${cli} operator raft snapshot save ${snapshot}`);
      const nodes = await startEmptyRaft(empty, configuration, cli);
      const output = await followRestoreRunbook(
        { lost: cluster, nodes, snapshot, folder: empty.folder },
        await readRestoreRunbook(),
      );
      expect(output).toMatch(/vault-2.*kv\//s);
      const { body } = await vaultCall(nodes[0].address, cluster.rootToken)('GET', `kv/data/${path}`);
      expect(body.data.data).toEqual({ key: 'new' });
    });
  }

  test('gets new unseal keys by following the runbook', async () => {
    const page = await readFile(join(root, 'docs/runbooks/sealed-vault.md'), 'utf8');
    const [, start = '', enter = ''] =
      new RegExp(`\`(${cli} operator \\S+ -init[^\`]+)\` \\| \`([^\`]+)\``).exec(page) ?? [];
    const nonce = /Nonce\s+(\S+)/.exec(await shell(start))?.[1];
    let output = '';
    // Without a terminal, the CLI needs the nonce and reads the key from standard input.
    for (const key of cluster.shares.slice(0, cluster.threshold))
      output = await shell(`${enter} -nonce=${nonce} -`, key);
    expect(output.match(/^Key \d: /gm)).toHaveLength(5);
  });
});
