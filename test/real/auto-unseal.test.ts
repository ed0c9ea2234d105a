import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { freePort } from '../../playground/free-port.ts';
import { connectVault } from '../../src/adapters/clients/vault/connect.ts';
import { silentLog } from '../../src/core/log.ts';
import { VaultMount } from '../../src/core/names/names.ts';
import { programPath } from './servers/locate.ts';
import { openProcesses, type Processes } from './servers/processes.ts';
import { until } from './servers/until.ts';
import { healthOf, startHashicorpVault, startVault, type Vault } from './servers/vault.ts';
import { vaultCall } from './support.ts';

/* Tests the status of a Vault that is auto-unsealed by another Vault's transit engine. */

let processes: Processes;
beforeAll(async () => {
  processes = await openProcesses();
});
afterAll(() => processes.stop());

async function startUnsealedBy({ address, rootToken }: Vault, program: string): Promise<string> {
  const asRoot = vaultCall(address, rootToken);
  await asRoot('POST', 'sys/mounts/transit', { type: 'transit' });
  await asRoot('POST', 'transit/keys/unseal', {});
  const port = await freePort();
  const configuration = join(processes.folder, `${program}-${port}.hcl`);
  await writeFile(
    configuration,
    `storage "inmem" {}
listener "tcp" {
  address     = "127.0.0.1:${port}"
  tls_disable = true
}
disable_mlock = true
seal "transit" {
  address    = "${address}"
  token      = "${rootToken}"
  key_name   = "unseal"
  mount_path = "transit/"
}
`,
  );
  const server = processes.start({
    name: `${program}-${port}`,
    program: await programPath(program),
    args: ['server', `-config=${configuration}`],
  });
  const unsealed = `http://127.0.0.1:${port}`;
  const answers = async (): Promise<boolean> => (await healthOf(unsealed)) > 0;
  await until(answers, { what: 'the server behind the transit key to answer', check: server.check });
  return unsealed;
}

test.each([
  ['OpenBao', 'bao', (all: Processes) => startVault(all, join(all.folder, 'empty.hcl'))],
  ['HashiCorp Vault', 'vault', startHashicorpVault],
])('%s with auto-unseal needs no unseal keys', async (_name, program, start) => {
  await writeFile(join(processes.folder, 'empty.hcl'), '');
  const address = await startUnsealedBy(await start(processes), program);
  const { vault, inspector, close } = connectVault({
    address,
    mount: VaultMount.parse('kv'),
    auth: { kind: 'token-file', file: '/none' },
    log: silentLog,
  });
  const look = async () => {
    const [replica] = await vault.replicas({ signal: new AbortController().signal, requestId: 'r-seal' });
    return replica;
  };
  expect(await look()).toMatchObject({ state: 'uninitialised', unsealKey: 'transit key' });
  const shares = { recovery_shares: 5, recovery_threshold: 3 };
  const { body } = await vaultCall(address)('PUT', 'sys/init', shares);
  await until(async () => (await look())?.state === 'active', { what: 'it to unseal itself' });
  expect((await vaultCall(address, body.root_token)('PUT', 'sys/seal')).status).toBe(204);
  const sealed = await look();
  expect(sealed).toMatchObject({ state: 'sealed', unsealKey: 'transit key' });
  expect(sealed?.unseal).toBeUndefined();
  const call = { signal: new AbortController().signal, requestId: 'r-doctor' };
  const found = await inspector(async () => ({ paths: [], staticRoles: [] })).inspect(call);
  expect(JSON.stringify(found)).toContain('auto-unseals with its transit key');
  await close();
});
