import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { Received } from '../../../playground/http-stand-in.ts';
import { startVault, type VaultStandIn } from '../../../playground/vault/stand-in.ts';
import { failureOfExitCode } from '../../../src/core/ports/worker-job.ts';
import { runWorker } from '../../../src/worker/run.ts';

const parameters = {
  RESTORE_VAULT: 'vault',
  RESTORE_MOUNT: 'kv',
  RESTORE_PATH: 'app',
  RESTORE_VERSION: '1',
  RESTORE_CURRENT: '2',
};

async function open(onDone?: (vault: VaultStandIn, received: Received) => void) {
  const received: Received[] = [];
  const vault: VaultStandIn = await startVault({
    otherMounts: { other: [] },
    record: (each) => void received.push(each),
    gate: (moment, each) => (moment === 'done' ? onDone?.(vault, each) : undefined),
    reviewToken: async () => ({ namespace: 'chatelaine-worker', name: 'restore' }),
  });
  const folder = await mkdtemp(join(tmpdir(), 'chatelaine-worker-'));
  onTestFinished(async () => {
    await vault.close();
    await rm(folder, { recursive: true });
  });
  const tokenFile = join(folder, 'token');
  await writeFile(tokenFile, 'a-service-account-token');
  vault.write('app', { key: 'good' }, 'test');
  vault.write('app', { key: 'bad', added: 'later' }, 'test');
  async function run(env: object = {}, role = 'chatelaine-restore'): Promise<string | undefined> {
    const vaults = [{ name: 'vault', address: vault.url, login: 'kubernetes', mounts: ['kv'] }];
    const all = { WORKER_SETTINGS: JSON.stringify({ role, tokenFile, vaults }), ...parameters, ...env };
    const code = await runWorker({ args: ['restore'], env: all, print: () => undefined });
    return code === 0 ? 'ok' : failureOfExitCode(code);
  }
  return { vault, received, run };
}

test.each([
  { RESTORE_VAULT: 'another' },
  { RESTORE_MOUNT: 'other' },
  { RESTORE_PATH: '../metadata/app' },
  { RESTORE_PATH: 'app?version=2' },
  { RESTORE_PATH: '' },
  { RESTORE_VERSION: '0' },
  { RESTORE_VERSION: '3' },
  { RESTORE_CURRENT: '2e0' },
  { WORKER_SETTINGS: '{' },
])('sends nothing to Vault for %j', async (env) => {
  const { run, received } = await open();
  expect(await run(env)).toBe('invalid-request');
  expect(received).toEqual([]);
});

test('only logs in if it has no parameters', async () => {
  const { run, received } = await open();
  const none = Object.fromEntries(Object.keys(parameters).map((name) => [name, '']));
  expect(await run(none)).toBe('ok');
  expect(received.map(({ url }) => url)).toEqual(['/v1/auth/kubernetes/login']);
  expect(await run(none, 'missing')).toBe('vault-login');
});

test('doesn’t reveal whether a newer version equals the old one', async () => {
  const { run, vault } = await open();
  vault.write('app', { key: 'good' }, 'someone who guesses');
  expect(await run()).toBe('conflict');
});

test('reports a missing version, and a policy that doesn’t cover the path', async () => {
  const { run, vault } = await open();
  expect(await run({ RESTORE_PATH: 'nothing' })).toBe('version-unavailable');
  vault.faults.denied = true;
  expect(await run()).toBe('vault-denied');
});

test('recognises its own write after a lost response', async () => {
  const { run, vault } = await open();
  vault.faults.loseAnswer = 1;
  expect(await run()).toBe('ok');
  expect(vault.versions('app')).toHaveLength(3);
  expect(vault.read('app')?.data).toEqual({ key: 'good' });
});

test('doesn’t take someone else’s write for its own after a lost response', async () => {
  const { run, vault } = await open();
  Object.assign(vault.faults, { loseAnswer: 1, conflict: 1 });
  expect(await run()).toBe('conflict');
});

test('doesn’t claim that it wrote nothing if Vault is sealed after a lost response', async () => {
  const { run, vault } = await open((server, { method, url }) => {
    if (method === 'POST' && url.includes('/data/'))
      for (const { name } of server.replicas) server.seal(name);
  });
  vault.faults.loseAnswer = 1;
  expect(await run()).toBe('write-unanswered');
});
